/**
 * Folders and keys, each level loaded when it is opened, a page at a time. By keyboard: up and down go through what is
 * open, right opens a folder, left closes it or goes to the one around it.
 */

import { type Signal, useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import { ApiError, PERMISSION_DENIED } from '../../api/call.ts';
import { childrenOf, FOUND_MAX, search, writes } from '../../api/keys.ts';
import { usePoll } from '../../api/poll.ts';
import type { Folder, Leaf } from '../../api/types.ts';
import { totalBytes, type Usage, useUsage } from '../../api/usage.ts';
import { type KeyRange, readableRanges } from '../../api/users.ts';
import { Icon } from '../../parts/icon.tsx';
import { Failure, Loading } from '../../parts/notice.tsx';
import { linkTo } from '../../text/address.ts';
import { type Key, prefixEnd, shown } from '../../text/bytes.ts';
import { compact, plural, size } from '../../text/numbers.ts';

interface TreeProps {
  readonly prefix: Key;
  readonly chosen: Key | null;
}

/** One stop for the Tab key, however many items there are: the chosen one, or the first. */
export function Tree({ prefix, chosen }: TreeProps) {
  const hasFocus = useSignal(false);
  const enter = (event: FocusEvent): void => {
    const tree = event.currentTarget as HTMLElement;
    if (event.target === tree) (tree.querySelector<HTMLElement>('[aria-selected=true]') ?? itemsOf(tree)[0])?.focus();
    hasFocus.value = true;
  };
  return (
    <div
      class="tree"
      role="tree"
      aria-label="Keys"
      tabIndex={hasFocus.value ? -1 : 0}
      onFocusIn={enter}
      onFocusOut={() => (hasFocus.value = false)}
      onKeyDown={onKeyDown}
    >
      <Level prefix={prefix} depth={1} chosen={chosen} />
      {prefix !== '' && <Elsewhere text={prefix} chosen={chosen} />}
    </div>
  );
}

const itemsOf = (tree: HTMLElement): readonly HTMLElement[] => [
  ...tree.querySelectorAll<HTMLElement>('[role=treeitem]'),
];

interface LevelProps extends TreeProps {
  readonly depth: number;
}

type LevelContent =
  | { readonly children: readonly (Folder | Leaf)[]; readonly hasMore: boolean }
  /** The visitor may not see the whole level. */
  | { readonly readable: readonly KeyRange[] };

const POLL_EVERY_MS = 3000;
const SIZES_EVERY_MS = 15_000;
/** The largest folders of a level get their sizes. */
const SIZES_MAX = 1000;

/** The first `pages` pages of a level. */
async function levelOf(prefix: Key, pages: number, signal: AbortSignal): Promise<LevelContent> {
  const children: (Folder | Leaf)[] = [];
  let next: Key = '';
  for (let page = 0; page < pages && (page === 0 || next !== ''); page++) {
    const found = await childrenOf(prefix, next, signal);
    children.push(...found.children);
    next = found.next;
  }
  return { children, hasMore: next !== '' };
}

function Level({ prefix, depth, chosen }: LevelProps) {
  const pages = useSignal(1);
  const load = async (signal: AbortSignal): Promise<LevelContent> => {
    try {
      return await levelOf(prefix, pages.value, signal);
    } catch (error) {
      if (!(error instanceof ApiError && error.code === PERMISSION_DENIED && depth === 1)) throw error;
      return { readable: await readableRanges(prefix, signal) };
    }
  };
  const { data, error } = usePoll(POLL_EVERY_MS, load, [pages.value, writes.value]).value;
  const sizes = useUsage(prefix, SIZES_MAX, SIZES_EVERY_MS).data;

  if (data === undefined && error !== undefined) return <Failure error={error} />;
  if (data === undefined) {
    return (
      <Note>
        <Loading rows={depth === 1 ? 6 : 1} />
      </Note>
    );
  }
  if ('readable' in data) return <Permitted ranges={data.readable} chosen={chosen} />;
  const { children, hasMore } = data;
  if (children.length === 0) {
    return <Note>{prefix === '' ? 'There are no keys yet.' : `No key begins with ${shown(prefix)}`}</Note>;
  }
  const usageOf = new Map(sizes?.copied === undefined ? sizes?.prefixes.map((usage) => [usage.name, usage]) : []);
  // A name is shown from the last slash of what all have in common.
  const base = prefix.lastIndexOf('/') + 1;
  return (
    <>
      {children.map((child) =>
        'folder' in child ? (
          <FolderItem
            key={child.folder}
            folder={child.folder}
            name={child.folder.slice(base)}
            usage={usageOf.get(child.folder)}
            depth={depth}
            chosen={chosen}
          />
        ) : (
          <KeyItem key={child.key} name={child.key} text={child.key.slice(base)} depth={depth} chosen={chosen} />
        ),
      )}
      {hasMore && (
        <button
          type="button"
          role="treeitem"
          aria-level={depth}
          tabIndex={-1}
          class="item more"
          style={{ '--depth': depth }}
          onClick={() => pages.value++}
        >
          Show more
        </button>
      )}
    </>
  );
}

/** A search begins after this pause in typing. */
const TYPING_MS = 250;
/** A search may take long. */
const SEARCH_EVERY_MS = 600_000;

/** In every key that the visitor may read. */
async function found(text: Key, signal: AbortSignal): Promise<readonly Leaf[]> {
  await new Promise((resolve) => setTimeout(resolve, TYPING_MS));
  if (signal.aborted) return [];
  try {
    return await search('', text, signal);
  } catch (error) {
    if (!(error instanceof ApiError && error.code === PERMISSION_DENIED)) throw error;
    const ranges = (await readableRanges('', signal)).filter(({ key, end }) => end === prefixEnd(key));
    return (await Promise.all(ranges.map(({ key }) => search(key, text, signal)))).flat();
  }
}

/** Keys that contain the text but do not begin with it. */
function Elsewhere({ text, chosen }: { readonly text: Key; readonly chosen: Key | null }) {
  const { data, error } = usePoll(SEARCH_EVERY_MS, (signal) => found(text, signal)).value;
  if (error !== undefined) return <Failure error={error} />;
  if (data === undefined) return <Note>Searching all names …</Note>;
  if (data.length === 0) return <Note>No other name has {shown(text)}</Note>;
  return (
    <>
      <Note>With {shown(text)} in their names:</Note>
      {data.map(({ key }) => (
        <KeyItem key={key} name={key} text={key} depth={1} chosen={chosen} />
      ))}
      {data.length >= FOUND_MAX && <Note>These are the first. Type more of the name to see others.</Note>}
    </>
  );
}

/** The top level for a user who may read only some ranges. */
function Permitted({ ranges, chosen }: { readonly ranges: readonly KeyRange[]; readonly chosen: Key | null }) {
  if (ranges.length === 0) return <Note>There are no keys here that your user may read.</Note>;
  return (
    <>
      {ranges.map(({ key, end }) =>
        end === '' ? (
          <KeyItem key={key} name={key} text={key} depth={1} chosen={chosen} />
        ) : end === prefixEnd(key) ? (
          <FolderItem key={key} folder={key} name={key} depth={1} chosen={chosen} />
        ) : (
          <Note key={key}>
            Keys from {shown(key)}
            {end === '\0' ? ' on' : ` to ${shown(end)}`}: find them by their prefix.
          </Note>
        ),
      )}
    </>
  );
}

/** Stands in for items, so that a screen reader presents it as one. */
function Note({ children }: { readonly children: ComponentChildren }) {
  return (
    <div role="treeitem" tabIndex={-1} class="soft note">
      {children}
    </div>
  );
}

interface FolderItemProps {
  readonly folder: Key;
  readonly usage?: Usage | undefined;
  readonly name: Key;
  readonly depth: number;
  readonly chosen: Key | null;
}

function FolderItem({ folder, name, usage, depth, chosen }: FolderItemProps) {
  const isOpen: Signal<boolean> = useSignal(folder === '/');
  // A visitor who comes by a link sees the folders above the key open.
  useEffect(() => {
    if (chosen?.startsWith(folder) === true) isOpen.value = true;
  }, [chosen]);
  return (
    <>
      <button
        type="button"
        role="treeitem"
        aria-level={depth}
        aria-expanded={isOpen.value}
        tabIndex={-1}
        class="item folder"
        title={
          usage && `${plural(usage.keys, 'key')}, ${size(usage.liveBytes)} live, ${size(usage.historyBytes)} of history`
        }
        style={{ '--depth': depth }}
        onClick={() => (isOpen.value = !isOpen.value)}
      >
        <Icon name="chevron" />
        <span>{shown(name)}</span>
        {usage !== undefined && (
          <small aria-hidden="true">
            {compact(usage.keys)} {usage.keys === 1 ? 'key' : 'keys'} · {size(totalBytes(usage))}
          </small>
        )}
      </button>
      {isOpen.value && <Level prefix={folder} depth={depth + 1} chosen={chosen} />}
    </>
  );
}

interface KeyItemProps {
  readonly name: Key;
  readonly text: Key;
  readonly depth: number;
  readonly chosen: Key | null;
}

function KeyItem({ name, text, depth, chosen }: KeyItemProps) {
  return (
    <a
      role="treeitem"
      aria-level={depth}
      aria-selected={name === chosen}
      tabIndex={-1}
      class="item"
      style={{ '--depth': depth }}
      href={linkTo('keys', { key: name })}
    >
      <span>{text === '' ? '(the folder itself)' : shown(text)}</span>
    </a>
  );
}

function onKeyDown(event: KeyboardEvent): void {
  const tree = event.currentTarget as HTMLElement;
  const items = itemsOf(tree);
  const at = items.indexOf(document.activeElement as HTMLElement);
  const item = items[at];
  if (item === undefined) return;
  const isOpen = item.ariaExpanded === 'true';
  const goTo = (next: HTMLElement | undefined): void => next?.focus();
  if (event.key === 'ArrowDown') goTo(items[at + 1]);
  else if (event.key === 'ArrowUp') goTo(items[at - 1]);
  else if (event.key === 'Home') goTo(items[0]);
  else if (event.key === 'End') goTo(items.at(-1));
  else if (event.key === 'ArrowRight') {
    if (item.ariaExpanded === 'false') item.click();
    else if (isOpen) goTo(items[at + 1]);
  } else if (event.key === 'ArrowLeft') {
    if (isOpen) item.click();
    else goTo(items.slice(0, at).findLast((other) => Number(other.ariaLevel) < Number(item.ariaLevel)));
  } else return;
  event.preventDefault();
}
