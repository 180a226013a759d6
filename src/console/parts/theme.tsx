/** The light or dark theme. It follows the system until the visitor chooses one, which the browser stores. */

import { signal } from '@preact/signals';
import { Icon } from './icon.tsx';

const STORED = 'watchraft-theme';
const system = matchMedia('(prefers-color-scheme: dark)');

const chosen = signal(localStorage.getItem(STORED));
const isSystemDark = signal(system.matches);
system.addEventListener('change', () => (isSystemDark.value = system.matches));

function apply(): void {
  if (chosen.value === 'light' || chosen.value === 'dark') document.documentElement.dataset['theme'] = chosen.value;
}
apply();

export function ThemeButton() {
  const isDark = chosen.value === null ? isSystemDark.value : chosen.value === 'dark';
  const other = isDark ? 'light' : 'dark';
  const choose = (): void => {
    chosen.value = other;
    localStorage.setItem(STORED, other);
    apply();
  };
  return (
    <button type="button" class="plain" onClick={choose} aria-label={`Use ${other} colours`}>
      <Icon name={isDark ? 'sun' : 'moon'} />
    </button>
  );
}
