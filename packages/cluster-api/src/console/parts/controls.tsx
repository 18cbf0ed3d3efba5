import type { ComponentChildren } from 'preact';
import { useEffect, useId, useState } from 'preact/hooks';
import { Icon } from './icon.tsx';

const COPIED_MS = 1500;
/** The node's limit for a search. */
const MAX_QUERY_CHARACTERS = 1024;

/** A browser must neither correct names and secrets, nor remember them or send them to a spelling service. */
export const VERBATIM = { autocomplete: 'off', autocapitalize: 'off', spellcheck: false } as const;

interface Input {
  readonly label: string;
  readonly value: string;
  readonly placeholder?: string;
  readonly onInput: (value: string) => void;
}

/** The key `/` leads to it. */
export function SearchBox({
  label,
  value,
  placeholder,
  onInput,
  onEnter,
}: Input & { readonly onEnter: () => void }) {
  return (
    <search class="search">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        aria-keyshortcuts="/"
        placeholder={placeholder}
        maxLength={MAX_QUERY_CHARACTERS}
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
        onKeyDown={(event) => event.key === 'Enter' && onEnter()}
        {...VERBATIM}
      />
      {value === '' && <kbd>/</kbd>}
    </search>
  );
}

/** With `rows`, it takes several lines. */
export function Field({
  label,
  hint,
  rows,
  onInput,
  ...rest
}: Input & { readonly maxLength: number; readonly hint?: ComponentChildren; readonly rows?: number }) {
  const id = useId();
  const common = {
    id,
    'aria-describedby': hint ? `${id}-hint` : undefined,
    onInput: (event: { currentTarget: { value: string } }) => onInput(event.currentTarget.value),
    ...VERBATIM,
    ...rest,
  };
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {rows === undefined ? <input type="text" {...common} /> : <textarea rows={rows} {...common} />}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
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

export function Select<Option extends string>({ label, options, value, onChange }: Choice<Option>) {
  return (
    <select
      aria-label={label}
      value={value}
      onChange={(event) => onChange(options[event.currentTarget.selectedIndex] ?? value)}
    >
      {options.map((option) => (
        <option key={option} value={option}>
          {option}
        </option>
      ))}
    </select>
  );
}

/** Browsers offer the clipboard only with TLS and on localhost. Elsewhere the button is missing. */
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

export function Command({ text }: { readonly text: string }) {
  return (
    <div class="command">
      <code>{text}</code>
      <Copy text={text} label="Copy the command" />
    </div>
  );
}

/** A handler for `onSubmit`. The policy of the page forbids the browser to send a form. */
export function submitting(action: () => unknown): (event: Event) => void {
  return (event) => {
    event.preventDefault();
    action();
  };
}
