/** First steps, shown while the store has no keys. */

import { Command } from '../parts/copy.tsx';
import { Empty } from '../parts/notice.tsx';
import { linkTo } from '../text/address.ts';

const FOLDER = '/greeting/';

export function FirstKey() {
  return (
    <Empty icon="key" title="There are no keys yet">
      <p>Watch some in one shell, and put one in another:</p>
      <Command words="watch --prefix" names={[FOLDER]} />
      <Command words="put" names={[`${FOLDER}en`, 'hello']} />
      <p>
        Or watch <a href={linkTo('live', { key: FOLDER })}>live</a> on this page. Any client for etcd v3 will do.
      </p>
    </Empty>
  );
}
