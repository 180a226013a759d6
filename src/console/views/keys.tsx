/** The keys as a tree, and the one that was chosen beside it. */

import { useSignal } from '@preact/signals';
import { cluster, isEmpty } from '../api/cluster.ts';
import { Icon } from '../parts/icon.tsx';
import { Empty } from '../parts/notice.tsx';
import { go, route } from '../route.ts';
import { typed } from '../text/bytes.ts';
import { FirstKey } from './first-key.tsx';
import { NewKey } from './keys/dialogs.tsx';
import { KeyPane } from './keys/key-pane.tsx';
import { Tree } from './keys/tree.tsx';

export function KeysView() {
  const key = route.value.query.get('key') ?? null;
  const prefix = useSignal('');
  const isAdding = useSignal(false);
  const { data } = cluster.value;
  const isReadOnly = data?.isReadOnly !== false;
  return (
    <>
      <div class="head">
        <h1>Keys</h1>
        {data?.isReadOnly === true && <span class="tag">read-only console</span>}
        <div class="actions">
          {!isReadOnly && (
            <button type="button" onClick={() => (isAdding.value = true)}>
              <Icon name="plus" />
              New key
            </button>
          )}
        </div>
      </div>
      <div class={`keys ${key === null ? '' : 'has-key'}`}>
        <section class="card tree-card" aria-label="Tree of keys">
          <div class="search">
            <Icon name="search" />
            <input
              type="search"
              aria-label="Find a key"
              placeholder="Find a key"
              spellcheck={false}
              onInput={(event) => (prefix.value = event.currentTarget.value)}
            />
          </div>
          <Tree key={prefix.value} prefix={typed(prefix.value)} chosen={key} />
        </section>
        <section class="card" aria-label="Key">
          {key !== null && <KeyPane key={key} name={key} isReadOnly={isReadOnly} />}
          {key === null && data !== undefined && isEmpty(data) && <FirstKey />}
          {key === null && data !== undefined && !isEmpty(data) && (
            <Empty icon="keys" title="Choose a key">
              <p>Its value, history, lease and watchers appear here.</p>
            </Empty>
          )}
        </section>
      </div>
      {isAdding.value && (
        <NewKey
          close={() => (isAdding.value = false)}
          added={(name) => {
            isAdding.value = false;
            go('keys', { key: name });
          }}
        />
      )}
    </>
  );
}
