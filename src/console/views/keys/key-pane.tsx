/** One key: its value, lease, watchers and history, and the buttons that change it. */

import { useSignal } from '@preact/signals';
import { call } from '../../api/call.ts';
import { type KeyVersion, read } from '../../api/keys.ts';
import { usePoll } from '../../api/poll.ts';
import type { Watchers } from '../../api/types.ts';
import { Copy, commandFor } from '../../parts/copy.tsx';
import { Icon } from '../../parts/icon.tsx';
import { Empty, Failure, Loading } from '../../parts/notice.tsx';
import { Tabs } from '../../parts/tabs.tsx';
import { Value } from '../../parts/value.tsx';
import { linkTo } from '../../text/address.ts';
import { asPlainText, type Key, shown } from '../../text/bytes.ts';
import { isEditable } from '../../text/draft.ts';
import { count } from '../../text/numbers.ts';
import { DeleteKey } from './dialogs.tsx';
import { Editor } from './editor.tsx';
import { History } from './history.tsx';
import { type Edit, editOf } from './unsaved.ts';

interface KeyPaneProps {
  readonly name: Key;
  readonly isReadOnly: boolean;
}

export function KeyPane({ name, isReadOnly }: KeyPaneProps) {
  const polled = usePoll(2000, async (signal) => ({ kv: await read(name, 0, signal) }));
  const { data, error } = polled.value;
  /** What the edit began with. The editor stays, whatever others do to the key. */
  const edited = useSignal<Pick<Edit, 'kv' | 'text'> | undefined>(editOf(name));
  const saved = (kv: KeyVersion | undefined): void => {
    polled.value = { data: { kv }, error: undefined };
  };
  const command = commandFor('get', name);
  return (
    <>
      <header class="key-head">
        <a class="back" href={linkTo('keys')}>
          All keys
        </a>
        <h2 class="mono">{shown(name)}</h2>
        {command !== undefined && (
          <Copy text={command} name="Copy command for etcdctl">
            etcdctl
          </Copy>
        )}
      </header>
      {error !== undefined && data === undefined && <Failure error={error} />}
      {data === undefined && error === undefined && <Loading />}
      {data !== undefined && data.kv === undefined && edited.value === undefined && (
        <Empty icon="key" title="There is no such key">
          <p>It was deleted, its lease has ended, or it was never put.</p>
        </Empty>
      )}
      {data !== undefined && (data.kv ?? edited.value) !== undefined && (
        <div class="key-body">
          {data.kv !== undefined && <Facts kv={data.kv} />}
          {edited.value !== undefined && (
            <Editor
              kv={edited.value.kv}
              text={edited.value.text}
              close={() => (edited.value = undefined)}
              saved={saved}
            />
          )}
          {edited.value === undefined && data.kv !== undefined && (
            <Present
              kv={data.kv}
              isReadOnly={isReadOnly}
              edit={(kv, text) => (edited.value = { kv, text })}
              saved={saved}
            />
          )}
        </div>
      )}
    </>
  );
}

interface PresentProps {
  readonly kv: KeyVersion;
  readonly isReadOnly: boolean;
  readonly edit: (kv: KeyVersion, text: string) => void;
  readonly saved: (kv: KeyVersion | undefined) => void;
}

/** The most watchers that a member lists. */
const WATCHERS_MAX = 200;

const SIDES = ['Value', 'History'] as const;

function Present({ kv, isReadOnly, edit, saved }: PresentProps) {
  const side = useSignal<(typeof SIDES)[number]>('Value');
  const isDeleting = useSignal(false);
  const text = asPlainText(kv.value);
  const canEdit = text !== undefined && isEditable(text);
  return (
    <>
      <div class="row">
        <Tabs label="What to show" names={SIDES} current={side.value} choose={(name) => (side.value = name)} />
        {!isReadOnly && (
          <div class="actions">
            <button
              type="button"
              disabled={!canEdit}
              title={canEdit ? undefined : 'A text field cannot keep all bytes of this value: change it with etcdctl'}
              onClick={() => canEdit && edit(kv, text)}
            >
              Edit
            </button>
            <button type="button" class="danger" onClick={() => (isDeleting.value = true)}>
              Delete
            </button>
          </div>
        )}
      </div>
      {side.value === 'Value' ? (
        <Value value={kv.value} />
      ) : (
        <History key={kv.modRevision} newest={kv} isReadOnly={isReadOnly} saved={saved} />
      )}
      {isDeleting.value && (
        <DeleteKey kv={kv} close={() => (isDeleting.value = false)} deleted={() => saved(undefined)} />
      )}
    </>
  );
}

function Facts({ kv: { key, createRevision, lease, modRevision, version } }: { readonly kv: KeyVersion }) {
  const { data } = usePoll(2000, (signal) => call<Watchers>('watchers', { key }, signal)).value;
  return (
    <dl class="facts">
      <div>
        <dt>Changed at revision</dt>
        <dd>{count(modRevision)}</dd>
      </div>
      <div>
        <dt>Created at revision</dt>
        <dd>{count(createRevision)}</dd>
      </div>
      <div>
        <dt>Version</dt>
        <dd>{count(version)}</dd>
      </div>
      <div>
        <dt>{data?.seesAll === false ? 'Your watchers here' : 'Watchers here'}</dt>
        <dd>
          {data === undefined || data.watchers.length === 0 ? (
            <span class="soft">{data === undefined ? '–' : 'none'}</span>
          ) : (
            <a href={linkTo('watchers', { key })}>
              {count(data.watchers.length)}
              {data.watchers.length === WATCHERS_MAX && ' or more'}
            </a>
          )}
        </dd>
      </div>
      <div>
        <dt>Lease</dt>
        <dd>
          {lease === '' ? (
            <span class="soft">none</span>
          ) : (
            <a class="mono" href={linkTo('leases', { lease })}>
              <Icon name="leases" />
              {BigInt.asUintN(64, BigInt(lease)).toString(16)}
            </a>
          )}
        </dd>
      </div>
    </dl>
  );
}
