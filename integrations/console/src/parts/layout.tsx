import type { ComponentChildren } from 'preact';
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Icon } from './icon.tsx';
import { shortened } from './text.tsx';

interface Titled {
  readonly title: string;
  readonly actions?: ComponentChildren;
  readonly children?: ComponentChildren;
}

/** The title of a page, and of the browser's tab. The children follow it on the same line. */
export function PageHead({
  title,
  parent,
  actions,
  children,
}: Titled & { readonly parent?: readonly [text: string, link: string] }) {
  const text = shortened(title);
  useEffect(() => {
    document.title = `${text} · metad`;
  }, [text]);
  return (
    <header class="page-head">
      {parent && (
        <a class="parent" href={parent[1]}>
          {parent[0]}
          <Icon name="chevron" />
        </a>
      )}
      <h1>
        <bdi>{text}</bdi>
      </h1>
      {children}
      <div class="actions">{actions}</div>
    </header>
  );
}

/** A box with a title. `actions` stand beside the title. */
export function Card({ title, actions, children }: Titled) {
  const id = useId();
  return (
    <section class="card" aria-labelledby={id}>
      <header>
        <h2 id={id}>{title}</h2>
        <div class="actions">{actions}</div>
      </header>
      {children}
    </section>
  );
}

/** A colour by its meaning. Each is a CSS class. */
export type Tone = 'good' | 'warn' | 'bad' | 'accent' | 'plain';

export function Badge({
  tone = 'plain',
  children,
}: {
  readonly tone?: Tone;
  readonly children: ComponentChildren;
}) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export interface SortingHead {
  readonly text: string;
  readonly link: string;
  /** Set if the table is sorted by this column. */
  readonly order: 'ascending' | 'descending' | undefined;
}

/** A table that scrolls sideways in a narrow window. */
export function Table({
  label,
  heads,
  children,
}: {
  readonly label: string;
  readonly heads: readonly (string | SortingHead)[];
  readonly children: ComponentChildren;
}) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <section class="table" aria-label={label} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {heads.map((head) =>
              typeof head === 'string' ? (
                <th key={head} scope="col">
                  {head}
                </th>
              ) : (
                <th key={head.text} scope="col" aria-sort={head.order}>
                  <a href={head.link}>{head.text}</a>
                </th>
              ),
            )}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </section>
  );
}

/** Names and values. Rows without a value are left out. */
export function Facts({
  rows,
}: {
  readonly rows: readonly (readonly [name: string, value: ComponentChildren])[];
}) {
  return (
    <dl class="facts">
      {rows
        .filter(([, value]) => value)
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}

/** When a form closes, the focus returns to the button that opened it. If that is gone, it goes to the page's content. */
export function useFocusReturn(): void {
  const [opener] = useState(document.activeElement);
  const restore = (): void => {
    const candidates = [
      opener,
      document.querySelector('main [tabindex="-1"]'),
      document.querySelector('main'),
    ];
    for (const candidate of candidates)
      if (document.activeElement === document.body && candidate instanceof HTMLElement)
        candidate.focus({ preventScroll: true });
  };
  // The form keeps the focus until it has left the page.
  useLayoutEffect(() => () => queueMicrotask(restore), []);
}

/** A modal dialog. The browser keeps the focus inside, and closes it on Escape. */
export function Dialog({
  title,
  actions,
  children,
  choices,
  closing = 'Cancel',
  onClose,
}: Titled & {
  /** Options and errors that stay in view with the buttons, while the children scroll. */
  readonly choices?: ComponentChildren;
  /** The label of the button that closes the dialog. */
  readonly closing?: string;
  readonly onClose: () => void;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useFocusReturn();
  useLayoutEffect(() => {
    dialog.current?.showModal();
    dialog.current?.querySelector<HTMLElement>('.body input')?.focus();
  }, []);
  return (
    <dialog ref={dialog} aria-labelledby={id} onClose={onClose}>
      <h2 id={id}>{title}</h2>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <div class="stack body" tabIndex={0}>
        {children}
      </div>
      <div class="stack choices">{choices}</div>
      <div class="actions">
        <button type="button" onClick={onClose}>
          {closing}
        </button>
        {actions}
      </div>
    </dialog>
  );
}
