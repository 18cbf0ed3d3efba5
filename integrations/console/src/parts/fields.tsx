import type { ComponentChildren, JSX, Ref } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';
import { plural } from '../../../operator-shared/src/text.ts';
import { applyEdit, normalized } from './carriage-returns.ts';
import { type Input, VERBATIM } from './controls.tsx';
import { findLengthError } from './limits.ts';

// Typed text goes through these components, because plain fields change it unnoticed: a browser cuts pasted text at
// `maxlength`, and a text area drops carriage returns.

export interface FieldProps extends Input {
  /** The maximum length in characters. A longer text is not cut, but shown as an error. */
  readonly limit: number;
  readonly hint?: ComponentChildren;
  /** An error message for the text, apart from its length. */
  readonly fault?: string | null;
  /** If set, the field is a text area with this many rows. */
  readonly rows?: number;
  /** Whether the text is stored byte for byte, so that its carriage returns must be kept. */
  readonly keepsCarriageReturns?: boolean;
}

/** A labelled text field with a hint or an error. While it has an error, its form can't be submitted. */
export function Field({
  label,
  hint,
  limit,
  fault,
  rows,
  keepsCarriageReturns = false,
  onInput,
  ...rest
}: FieldProps) {
  const id = useId();
  const box = useRef<HTMLDivElement>(null);
  const errorText = findLengthError(rest.value, limit) ?? fault ?? '';
  useLayoutEffect(
    () => box.current?.querySelector<HTMLInputElement>('input, textarea')?.setCustomValidity(errorText),
    [errorText],
  );
  const note = errorText || hint;
  const common = {
    id,
    'aria-describedby': note ? `${id}-note` : undefined,
    'aria-invalid': errorText !== '',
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
        <TextArea rows={rows} keepsCarriageReturns={keepsCarriageReturns} onInput={onInput} {...common} />
      )}
      {note && (
        <small id={`${id}-note`} class={errorText && 'bad'}>
          {note}
        </small>
      )}
    </div>
  );
}

type AreaProps = Omit<JSX.IntrinsicElements['textarea'], 'value' | 'onInput'> &
  Pick<Input, 'value' | 'onInput'> & {
    readonly keepsCarriageReturns: boolean;
    readonly area?: Ref<HTMLTextAreaElement>;
  };

/**
 * A text area. With `keepsCarriageReturns`, it keeps pasted carriage returns, and tells the user that the text has
 * some.
 */
export function TextArea({ value, onInput, keepsCarriageReturns, area = null, ...rest }: AreaProps) {
  const pasted = useRef('');
  const rememberPasted = (transfer: DataTransfer | null): void => {
    pasted.current = keepsCarriageReturns ? (transfer?.getData('text/plain') ?? '') : '';
  };
  const carriageReturns = keepsCarriageReturns ? value.split('\r').length - 1 : 0;
  return (
    <>
      <textarea
        ref={area}
        value={normalized(value)}
        onPaste={(event) => rememberPasted(event.clipboardData)}
        onDrop={(event) => rememberPasted(event.dataTransfer)}
        onInput={({ currentTarget: { value: shown, selectionEnd: caret } }) => {
          onInput(applyEdit(value, { shown, caret, pasted: pasted.current }));
          pasted.current = '';
        }}
        {...VERBATIM}
        {...rest}
      />
      {carriageReturns > 0 && (
        <p class="row warn" role="status">
          The text has {plural(carriageReturns, 'carriage return')}, as in Windows line ends. They are stored
          too.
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
