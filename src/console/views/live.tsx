/**
 * Events as they come. A pause ends the watch, and so does a page that goes to the background. Afterwards the watch
 * begins behind the last revision that was seen: nothing is missed.
 */

import { batch, type Signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { ApiError, callStream, needsLogIn, PERMISSION_DENIED, reasonOf, wantsNewToken } from '../api/call.ts';
import { type KeyVersion, keyVersionOf, rangeFields } from '../api/keys.ts';
import { isVisible } from '../api/poll.ts';
import type { JsonKeyValue, ResponseHeader } from '../api/types.ts';
import { Command, Copy, commandFor } from '../parts/copy.tsx';
import { Icon } from '../parts/icon.tsx';
import { Banner, Empty } from '../parts/notice.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { go, route } from '../route.ts';
import { linkTo } from '../text/address.ts';
import { beginningOf, brief, type Key, shown, typed } from '../text/bytes.ts';
import { count } from '../text/numbers.ts';

/** Older rows are dropped. */
const EVENTS_MAX = 200;
/** How often the page is drawn again while events come. */
const DRAWN_EVERY_MS = 150;
const VALUE_BYTES_MAX = 300;

interface WatchResponse {
  readonly header?: ResponseHeader;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly cancel_reason?: string;
  readonly compact_revision?: string;
  readonly events?: readonly { readonly type?: 'DELETE'; readonly kv: JsonKeyValue }[];
}

interface LiveEvent {
  /** In the order of arrival. */
  readonly number: number;
  readonly isDelete: boolean;
  readonly kv: KeyVersion;
}

interface Watched {
  readonly name: Key;
  readonly isPrefix: boolean;
  /** 0 for what comes next. */
  readonly from: number;
}

export function LiveView() {
  const { query } = route.value;
  const watched: Watched = {
    name: query.get('key') ?? '',
    isPrefix: !query.has('single'),
    from: Number(query.get('from') ?? 0),
  };
  return (
    <>
      <div class="head">
        <h1>Live</h1>
        <p>Every change of the keys that you choose, as it happens.</p>
      </div>
      <Choice {...watched} />
      <Stream key={[...query].join()} {...watched} />
    </>
  );
}

function Choice({ name: key, isPrefix, from }: Watched) {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    const text = (name: string): string => {
      const value = fields.get(name);
      return typeof value === 'string' ? value.trim() : '';
    };
    go('live', {
      // Characters that cannot be typed are shown escaped. If nobody has changed the field, it still stands for the
      // key.
      key: text('key') === shown(key) ? key : typed(text('key')),
      ...(fields.has('single') ? { single: 'yes' } : {}),
      ...(text('from') === '' ? {} : { from: text('from') }),
    });
  };
  return (
    <form class="card choice" onSubmit={submit}>
      <label class="grows">
        Keys that begin with
        <input name="key" class="mono" placeholder="all keys" spellcheck={false} defaultValue={shown(key)} />
      </label>
      <label>
        From revision
        <input name="from" type="number" min={1} placeholder="now" defaultValue={from === 0 ? '' : String(from)} />
      </label>
      <label class="check">
        <input name="single" type="checkbox" defaultChecked={!isPrefix} />
        This key alone
      </label>
      <button type="submit" class="main">
        Watch
      </button>
    </form>
  );
}

interface StreamState {
  readonly changes: Signal<readonly LiveEvent[]>;
  readonly total: Signal<number>;
  /** Where to continue. */
  readonly next: Signal<number>;
  readonly problem: Signal<string>;
  readonly isRunning: Signal<boolean>;
}

function Stream({ name, isPrefix, from }: Watched) {
  const state: StreamState = {
    changes: useSignal<readonly LiveEvent[]>([]),
    total: useSignal(0),
    next: useSignal(from),
    problem: useSignal(''),
    isRunning: useSignal(true),
  };
  const { changes, total, problem, isRunning } = state;
  useEffect(() => {
    if (!isRunning.value || !isVisible.value) return undefined;
    const ending = new AbortController();
    void follow({ name, isPrefix, from: state.next.value }, state, ending.signal);
    return () => ending.abort();
  }, [isRunning.value, isVisible.value]);
  const command = commandFor(`watch${isPrefix ? ' --prefix' : ''}${from === 0 ? '' : ` --rev=${from}`}`, name);
  return (
    <section class="card" aria-label="Events">
      <header>
        <span class={`state ${isRunning.value ? 'good' : ''}`} role="status">
          {isRunning.value ? 'Watching' : 'Paused'}
        </span>
        <span class="soft">
          {total.value === 0 ? 'no events yet' : `${count(total.value)} events`}
          {total.value > EVENTS_MAX && `, the last ${EVENTS_MAX} are shown`}
        </span>
        <div class="actions">
          {command !== undefined && (
            <Copy text={command} name="Copy command for etcdctl">
              etcdctl
            </Copy>
          )}
          <button type="button" class="plain" onClick={() => (isRunning.value = !isRunning.value)}>
            <Icon name={isRunning.value ? 'pause' : 'play'} />
            {isRunning.value ? 'Pause' : 'Resume'}
          </button>
          <button
            type="button"
            class="plain"
            disabled={changes.value.length === 0}
            onClick={() => (changes.value = [])}
          >
            Clear
          </button>
        </div>
      </header>
      {problem.value !== '' && <Banner tone="bad" title={problem.value} />}
      {changes.value.length > 0 ? (
        <Table label="Events" columns={COLUMNS} rows={changes.value} keyOf={({ number }) => String(number)} />
      ) : (
        problem.value === '' && (
          <Empty icon="live" title="Nothing has changed yet">
            <p>What happens from now on will be here. To see what was before, give a revision. To see something now:</p>
            <Command words="put" names={[name === '' ? '/hello' : name, 'world']} />
          </Empty>
        )
      )}
    </section>
  );
}

/** Never rejects. */
async function follow(watched: Watched, state: StreamState, signal: AbortSignal): Promise<void> {
  const { changes, total, next, problem, isRunning } = state;
  let waiting: LiveEvent[] = [];
  let number = total.value;
  const draw = (): void => {
    if (waiting.length === 0) return;
    const newest = waiting.toReversed();
    waiting = [];
    batch(() => {
      changes.value = [...newest, ...changes.value].slice(0, EVENTS_MAX);
      total.value = number;
    });
  };
  const timer = setInterval(draw, DRAWN_EVERY_MS);
  problem.value = '';
  const start_revision = watched.from === 0 ? {} : { start_revision: String(watched.from) };
  const request = { create_request: { ...rangeFields(watched.name, watched.isPrefix), ...start_revision } };
  try {
    for await (const response of callStream<WatchResponse>('v3/watch', request, signal)) {
      if (wantsNewToken(response.cancel_reason ?? '')) needsLogIn.value = true;
      if (response.canceled === true) throw cancellationOf(response);
      for (const { type, kv } of response.events ?? []) {
        waiting.push({ number: number++, isDelete: type === 'DELETE', kv: keyVersionOf(kv) });
      }
      // While history is sent, the header is ahead of the events. So it counts only for a watch without a start
      // revision.
      const last = response.events?.at(-1);
      if (last !== undefined) next.value = Number(last.kv.mod_revision) + 1;
      else if (next.value === 0) next.value = Number(response.header?.revision ?? 0) + 1;
      if (waiting.length > EVENTS_MAX) waiting = waiting.slice(-EVENTS_MAX);
    }
    if (!signal.aborted) throw new ApiError(0, 'The member has ended the watch. Resume when it is back.');
  } catch (error) {
    if (!signal.aborted) {
      problem.value = reasonOf(error);
      isRunning.value = false;
    }
  } finally {
    clearInterval(timer);
    draw();
  }
}

function cancellationOf({ cancel_reason = '', compact_revision }: WatchResponse): ApiError {
  if (compact_revision !== undefined) {
    const revision = count(Number(compact_revision));
    return new ApiError(0, `What was before revision ${revision} is compacted: watch from there, or from now.`);
  }
  const isForbidden = cancel_reason.includes('permission denied');
  return new ApiError(isForbidden ? PERMISSION_DENIED : 0, cancel_reason || 'The member has cancelled the watch.');
}

const COLUMNS: readonly Column<LiveEvent>[] = [
  {
    name: 'Key',
    isWide: true,
    cell: ({ kv: { key } }) => (
      <a class="mono" href={linkTo('keys', { key })}>
        {brief(key)}
      </a>
    ),
  },
  {
    name: 'Change',
    cell: ({ isDelete, kv: { version } }) => {
      if (isDelete) return <span class="tag bad">deleted</span>;
      return version === 1 ? <span class="tag accent">created</span> : <span class="tag">put</span>;
    },
  },
  {
    name: 'Value',
    isWide: true,
    cell: ({ kv: { value } }) =>
      value !== '' && <span class="mono soft one-line">{shown(beginningOf(value, VALUE_BYTES_MAX))}</span>,
  },
  { name: 'Revision', isNumber: true, cell: ({ kv: { modRevision } }) => count(modRevision) },
];
