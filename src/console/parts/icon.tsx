/** Icons of one path each, on a 20 by 20 grid. They are decorative, so screen readers skip them. */

const PATHS = {
  cluster: 'M10 3.500 16 7v6l-6 3.500L4 13V7zM10 10l6-3M10 10v6.500M10 10 4 7',
  watchers:
    'M2.500 10C4.500 6.700 7 5 10 5s5.500 1.700 7.500 5c-2 3.300-4.500 5-7.500 5s-5.500-1.700-7.500-5zM12.200 10a2.200 2.200 0 1 1-4.400 0 2.200 2.200 0 0 1 4.400 0z',
  keys: 'M4 4.500h5M4 4.500v11h4M4 10h4M11 10h5M11 15.500h5',
  live: 'M2.500 10.500h3.200L8 5l4 10 2.300-4.500h3.200',
  leases: 'M10 17a6.500 6.500 0 1 0 0-13 6.500 6.500 0 0 0 0 13zM10 7v3.500l2.300 1.500M8 2h4',
  users: 'M10 10a3 3 0 1 0 0-6 3 3 0 0 0 0 6zM4 16.500c.5-3 2.700-4.500 6-4.500s5.500 1.500 6 4.500',
  usage: 'M3.500 5h13M3.500 10h8.500M3.500 15h4',
  clients: 'M3 4.500h14v9H3zM7 16.500h6M10 13.500v3',
  folder: 'M3 5.500h4.500l1.500 2H17v8H3z',
  key: 'M5 3.500h6.500L15 7v9.500H5zM11.500 3.500V7H15',
  chevron: 'm8 5.500 4.500 4.500L8 14.500',
  plus: 'M10 4.500v11M4.500 10h11',
  copy: 'M7.500 7.500h8.500v8.500H7.500zM12.500 7.500V4H4v8.500h3.500',
  done: 'm4.500 10.500 3.500 3.500 7.500-8',
  close: 'm5.500 5.500 9 9M14.500 5.500l-9 9',
  search: 'M9 14a5 5 0 1 0 0-10 5 5 0 0 0 0 10zM12.700 12.700 16.500 16.500',
  warning: 'M10 3.500 17.500 16h-15zM10 8.500v3.500M10 14v.3',
  pause: 'M7 5v10M13 5v10',
  play: 'M6.500 4.500v11l9-5.500z',
  sun: 'M10 13a3 3 0 1 0 0-6 3 3 0 0 0 0 6zM10 2.500v1.700M10 15.800v1.700M2.500 10h1.700M15.800 10h1.700M4.700 4.700l1.200 1.200M14.100 14.100l1.200 1.200M4.700 15.300l1.200-1.200M14.100 5.900l1.200-1.200',
  moon: 'M16 12.300A6.700 6.700 0 0 1 7.700 4a6.700 6.700 0 1 0 8.300 8.300z',
  leave: 'M8.500 4H4.500v12h4M8 10h8.500M13.500 7l3 3-3 3',
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 20 20" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
