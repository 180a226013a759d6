/**
 * The URL fragment names the view and its parameters, so links and the back button work. Keys appear as their bytes,
 * so that a person can type one.
 *
 *     #/watchers        #/keys?key=/jobs/café        #/live?key=/jobs/%00%ff&from=1200
 */

import { type Key, typed } from './bytes.ts';

export interface ViewAddress {
  readonly view: string;
  readonly query: ReadonlyMap<string, Key>;
}

export function viewAddressOf(hash: string): ViewAddress {
  const [path = '', ...query] = hash.replace(/^#\/?/, '').split('?');
  const fields = query
    .join('?')
    .split('&')
    .map((field): [string, Key] => {
      const [name = '', ...value] = field.split('=');
      return [name, unescaped(value.join('='))];
    });
  return { view: path || 'cluster', query: new Map(fields) };
}

export function linkTo(view: string, query: Readonly<Record<string, Key>> = {}): string {
  const text = Object.entries(query).map(([name, value]) => `${name}=${escaped(value)}`);
  return `#/${view}${text.length === 0 ? '' : `?${text.join('&')}`}`;
}

function escaped(value: Key): string {
  return value.replace(/[^\w./~:@-]/g, (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

function unescaped(text: string): Key {
  return typed(text).replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
}
