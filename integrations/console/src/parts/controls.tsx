import { useEffect, useState } from 'preact/hooks';
import { Icon } from './icon.tsx';

const COPIED_MS = 1500;

/**
 * Attributes for every text input. A browser must not correct names and secrets, remember them, or send them to a
 * spelling service.
 */
export const VERBATIM = { autocomplete: 'off', autocapitalize: 'off', spellcheck: false } as const;

export interface Input {
  readonly label: string;
  readonly value: string;
  readonly placeholder?: string;
  readonly onInput: (value: string) => void;
}

/** The search field of a page. The key `/` moves the focus to it. */
export function SearchBox({
  label,
  value,
  placeholder,
  onInput,
  onEnter,
}: Input & { readonly onEnter?: () => void }) {
  return (
    <search class="search">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        aria-keyshortcuts="/"
        placeholder={placeholder}
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
        onKeyDown={(event) => event.key === 'Enter' && onEnter?.()}
        {...VERBATIM}
      />
      {value === '' && <kbd>/</kbd>}
    </search>
  );
}

interface Choice<Option> {
  readonly label: string;
  readonly options: readonly Option[];
  readonly value: Option;
  readonly onChange: (option: Option) => void;
}

/** A row of buttons, of which one is pressed. */
export function Switch<Option extends string>({ label, options, value, onChange }: Choice<Option>) {
  return (
    <fieldset class="switch" aria-label={label}>
      {options.map((option) => (
        <button key={option} type="button" aria-pressed={option === value} onClick={() => onChange(option)}>
          {option}
        </button>
      ))}
    </fieldset>
  );
}

export function Select<Option extends string>({
  label,
  options,
  value,
  textOf = String,
  onChange,
}: Choice<Option> & { readonly textOf?: (option: Option) => string }) {
  return (
    <select
      aria-label={label}
      value={value}
      onChange={(event) => onChange(options[event.currentTarget.selectedIndex] ?? value)}
    >
      {options.map((option) => (
        <option key={option} value={option}>
          {textOf(option)}
        </option>
      ))}
    </select>
  );
}

export function Check({
  label,
  checked,
  onChange,
}: {
  readonly label: string;
  readonly checked: boolean;
  readonly onChange: (checked: boolean) => void;
}) {
  return (
    <label class="check">
      <input type="checkbox" checked={checked} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

/** The footer of a list in pages. `cursors` has the cursor of each page after the first, up to the shown one. */
export function Pages<Cursor>({
  cursors,
  next,
  labels = ['Previous', 'Next'],
  onChange,
}: {
  readonly cursors: readonly Cursor[];
  readonly next: Cursor | null;
  readonly labels?: readonly [back: string, forward: string];
  readonly onChange: (cursors: readonly Cursor[]) => void;
}) {
  if (cursors.length === 0 && next === null) return null;
  const turn = ({ currentTarget }: Event, to: readonly Cursor[]): void => {
    const card = currentTarget instanceof Element ? currentTarget.closest('.card') : null;
    card?.scrollTo(0, 0);
    if (card && card.getBoundingClientRect().top < 0) card.scrollIntoView();
    onChange(to);
  };
  return (
    <footer class="row pages">
      <span class="muted">Page {cursors.length + 1}</span>
      <button
        type="button"
        disabled={cursors.length === 0}
        onClick={(event) => turn(event, cursors.slice(0, -1))}
      >
        {labels[0]}
      </button>
      <button
        type="button"
        disabled={next === null}
        onClick={(event) => next !== null && next !== cursors.at(-1) && turn(event, [...cursors, next])}
      >
        {labels[1]}
      </button>
    </footer>
  );
}

/**
 * A button that copies text. It is missing without TLS, except on localhost, because browsers then offer no clipboard.
 */
export function Copy({ text, label }: { readonly text: string; readonly label: string }) {
  const [outcome, setOutcome] = useState<'check' | 'warning' | null>(null);
  useEffect(() => {
    const timer = setTimeout(() => setOutcome(null), COPIED_MS);
    return () => clearTimeout(timer);
  }, [outcome]);
  if (!isSecureContext) return null;
  const copy = () =>
    void navigator.clipboard.writeText(text).then(
      () => setOutcome('check'),
      () => setOutcome('warning'),
    );
  return (
    <button type="button" class="quiet" aria-label={label} title={label} onClick={copy}>
      <Icon name={outcome ?? 'copy'} />
    </button>
  );
}

/** A shell command with a button that copies it. */
export function Command({ text }: { readonly text: string }) {
  return (
    <div class="command">
      <code>{text}</code>
      <Copy text={text} label="Copy the command" />
    </div>
  );
}

/**
 * Returns a handler for `onSubmit` that runs the action instead. The page's Content-Security-Policy forbids sending a
 * form.
 */
export function submitting(action: () => unknown): (event: Event) => void {
  return (event) => {
    event.preventDefault();
    action();
  };
}

/**
 * Returns a handler for `onKeyDown` that runs the action on Ctrl+Enter or Cmd+Enter. It consumes the key: Firefox would
 * pass it on to the button that a new dialog has focused.
 */
export function onReviewKey(action: () => unknown): (event: KeyboardEvent) => void {
  return (event) => {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    action();
  };
}
