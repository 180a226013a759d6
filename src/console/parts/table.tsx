/**
 * Rows and columns that line up. On a narrow screen each row becomes a card, whose cells say their column's name. The
 * roles are written out because a browser forgets them when a table is laid out as something else.
 */

import type { ComponentChildren } from 'preact';

export interface Column<T> {
  readonly name: string;
  readonly cell: (row: T) => ComponentChildren;
  /** Numbers stand at the right, so that their digits line up. */
  readonly isNumber?: boolean;
  /** Takes the space that the others leave. */
  readonly isWide?: boolean;
}

interface TableProps<T> {
  readonly label: string;
  readonly columns: readonly Column<T>[];
  readonly rows: readonly T[];
  readonly keyOf: (row: T) => string;
  readonly toneOf?: (row: T) => string | undefined;
}

const classOf = <T,>({ isNumber, isWide }: Column<T>): string | undefined =>
  isNumber === true ? 'number' : isWide === true ? 'wide' : undefined;

export function Table<T>({ label, columns, rows, keyOf, toneOf }: TableProps<T>) {
  return (
    <table class="rows" role="table" aria-label={label}>
      <thead role="rowgroup">
        <tr role="row">
          {columns.map((column) => (
            <th key={column.name} role="columnheader" scope="col" class={classOf(column)}>
              {column.name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody role="rowgroup">
        {rows.map((row) => (
          <tr key={keyOf(row)} role="row" class={toneOf?.(row)}>
            {columns.map((column) => (
              <td key={column.name} role="cell" data-column={column.name} class={classOf(column)}>
                <div>{column.cell(row)}</div>
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** A status label. Its colour only repeats what the text says. */
export function State({ tone, children }: { readonly tone: string; readonly children: ComponentChildren }) {
  return <span class={`state ${tone}`}>{children}</span>;
}

interface TableCardProps {
  readonly title: string;
  readonly note?: string;
  readonly isShown: boolean;
  readonly children: ComponentChildren;
}

export function TableCard({ title, note = '', isShown, children }: TableCardProps) {
  if (!isShown) return null;
  return (
    <section class="card" aria-label={title}>
      <header>
        <h2>{title}</h2>
        {note !== '' && <span class="soft">{note}</span>}
      </header>
      {children}
    </section>
  );
}
