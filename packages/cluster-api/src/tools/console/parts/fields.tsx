import type { ComponentChildren, JSX, Ref } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';
import { applyEdit, normalized } from './carriage-returns.ts';
import { type Input, VERBATIM } from './controls.tsx';
import { findExcess } from './limits.ts';
import { count } from './text.tsx';

export interface FieldProps extends Input {
  /** In characters. */
  readonly limit: number;
  readonly hint?: ComponentChildren;
  /** What else is wrong with the text. */
  readonly fault?: string | null;
  /** With this, it takes several lines. */
  readonly rows?: number;
  /** Whether its lines are stored byte for byte. */
  readonly isExact?: boolean;
}

/** A field with a fault keeps its form from being submitted. */
export function Field({ label, hint, limit, fault, rows, isExact = false, onInput, ...rest }: FieldProps) {
  const id = useId();
  const box = useRef<HTMLDivElement>(null);
  const wrong = findExcess(rest.value, limit) ?? fault ?? '';
  useLayoutEffect(
    () => box.current?.querySelector<HTMLInputElement>('input, textarea')?.setCustomValidity(wrong),
    [wrong],
  );
  const note = wrong || hint;
  const common = {
    id,
    'aria-describedby': note ? `${id}-note` : undefined,
    'aria-invalid': wrong !== '',
    ...rest,
  };
  return (
    <div class="field" ref={box}>
      <label for={id}>{label}</label>
      {rows === undefined ? (
        <input
          type="text"
          onInput={(event) => onInput(event.currentTarget.value)}
          {...VERBATIM}
          {...common}
        />
      ) : (
        <TextArea rows={rows} isExact={isExact} onInput={onInput} {...common} />
      )}
      {note && (
        <small id={`${id}-note`} class={wrong && 'bad'}>
          {note}
        </small>
      )}
    </div>
  );
}

type AreaProps = Omit<JSX.IntrinsicElements['textarea'], 'value' | 'onInput'> &
  Pick<Input, 'value' | 'onInput'> & { readonly isExact: boolean; readonly area?: Ref<HTMLTextAreaElement> };

/** With `isExact`, it keeps carriage returns, and says so. */
export function TextArea({ value, onInput, isExact, area = null, ...rest }: AreaProps) {
  const pasted = useRef('');
  const note = (transfer: DataTransfer | null): void => {
    pasted.current = isExact ? (transfer?.getData('text/plain') ?? '') : '';
  };
  const returns = isExact ? value.split('\r').length - 1 : 0;
  return (
    <>
      <textarea
        ref={area}
        value={normalized(value)}
        onPaste={(event) => note(event.clipboardData)}
        onDrop={(event) => note(event.dataTransfer)}
        onInput={({ currentTarget: { value: shown, selectionEnd: caret } }) => {
          onInput(applyEdit(value, { shown, caret, pasted: pasted.current }));
          pasted.current = '';
        }}
        {...VERBATIM}
        {...rest}
      />
      {returns > 0 && (
        <p class="row warn" role="status">
          The text has {count(returns, 'carriage return')}, as in Windows line ends. They are stored too.
          <button type="button" onClick={() => onInput(normalized(value))}>
            Use line feeds only
          </button>
        </p>
      )}
    </>
  );
}

/** The items of a list that spaces or commas separate, each once. */
export function wordsIn(text: string): string[] {
  return [...new Set(text.split(/[\s,]+/).filter(Boolean))];
}
