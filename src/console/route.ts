/** The current view and its parameters, from the URL fragment. */

import { type Signal, signal } from '@preact/signals';
import { linkTo, type ViewAddress, viewAddressOf } from './text/address.ts';

export const route: Signal<ViewAddress> = signal(viewAddressOf(location.hash));

addEventListener('hashchange', () => {
  route.value = viewAddressOf(location.hash);
});

export function go(...target: Parameters<typeof linkTo>): void {
  location.hash = linkTo(...target);
}
