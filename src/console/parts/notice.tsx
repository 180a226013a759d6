/** Says what is wrong and what to do, in place of missing data or above old data. */

import type { ComponentChildren } from 'preact';
import { reasonOf } from '../api/call.ts';
import { Icon, type IconName } from './icon.tsx';

interface EmptyProps {
  readonly icon: IconName;
  readonly title: string;
  readonly children?: ComponentChildren;
}

export function Empty({ icon, title, children }: EmptyProps) {
  return (
    <div class="empty">
      <Icon name={icon} />
      <h2>{title}</h2>
      {children !== undefined && <div class="advice">{children}</div>}
    </div>
  );
}

interface BannerProps {
  readonly tone: 'bad' | 'warn' | 'calm';
  readonly title: string;
  readonly children?: ComponentChildren;
}

export function Banner({ tone, title, children }: BannerProps) {
  return (
    <div class={`banner ${tone}`} role={tone === 'calm' ? 'status' : 'alert'}>
      <Icon name="warning" />
      <div>
        <strong>{title}</strong>
        {children !== undefined && <div class="advice">{children}</div>}
      </div>
    </div>
  );
}

export function Failure({ error }: { readonly error: unknown }) {
  return <Banner tone="bad" title={reasonOf(error)} />;
}

/** Placeholder rows. There are few, so that the layout does not jump when the data arrives. */
export function Loading({ rows = 4 }: { readonly rows?: number }) {
  return (
    <div class="loading" role="status" aria-label="Loading">
      {Array.from({ length: rows }, (_, row) => (
        <span key={row} />
      ))}
    </div>
  );
}
