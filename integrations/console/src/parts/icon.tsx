/** Outlines on a grid of 16 × 16. */
const PATHS = {
  cluster:
    'M10 3.5a2 2 0 1 1-4 0 2 2 0 0 1 4 0M5 12a2 2 0 1 1-4 0 2 2 0 0 1 4 0M15 12a2 2 0 1 1-4 0 2 2 0 0 1 4 0M7 5.3 4 10.2M9 5.3l3 4.9M5 12h6',
  guests: 'M1.5 8.5h3l2-5.5 3 10 2-4.5h3',
  hosts: 'M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.75h.5M4.5 11.25h.5',
  profiles: 'M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3',
  networks: 'M6 2h4v3.5H6zM1.5 10.5h4V14h-4zM10.5 10.5h4V14h-4zM8 5.5V8M3.5 10.5V8h9v2.5',
  gateways: 'M2 5.5h11M10.5 3 13 5.5 10.5 8M14 10.5H3M5.5 8 3 10.5 5.5 13',
  branch: 'M1.75 3.25h4.5l1.5 2h6.5v7.5H1.75z',
  value: 'M3.5 1.75h6l3 3v9.5h-9zM6 8h4M6 10.75h4',
  history: 'M2 8a6 6 0 1 0 1.8-4.3L2 5.5M2 2.5v3h3M8 5v3l2 1.5',
  search: 'M11.5 7a4.5 4.5 0 1 1-9 0 4.5 4.5 0 0 1 9 0M10.3 10.3 14 14',
  chevron: 'm6 4 4 4-4 4',
  plus: 'M8 3v10M3 8h10',
  close: 'm4 4 8 8M12 4l-8 8',
  check: 'm3 8.5 3.2 3.2L13 4.8',
  warning: 'M8 2 14.5 13.5h-13zM8 6.5v3M8 11.5v.1',
  info: 'M14 8A6 6 0 1 1 2 8a6 6 0 0 1 12 0M8 7.5V11M8 5.2v.1',
  lock: 'M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 0 1 5 0v2',
  copy: 'M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3',
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class={`icon icon-${name}`} viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
