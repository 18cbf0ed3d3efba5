import { structuredPatch } from 'diff';
import { useMemo, useState } from 'preact/hooks';
import { type Difference, signOf } from '../../operator/differences.ts';
import { ruleText } from '../../operator/text.ts';
import { count, printableLines, Text } from './text.tsx';

/** Longer values are compared line by line, and shown in full. */
const MAX_INLINE_CHARACTERS = 120;
const FIRST_LINES = 60;
const MORE = 500;
/** Beyond this, the comparison would block the page. Then both texts are shown whole. */
const MAX_EDITS = 1000;

const KINDS = { '+': 'added', '-': 'removed', '~': 'changed' } as const;

export function Differences({
  of,
  first = 50,
}: {
  readonly of: readonly Difference[];
  readonly first?: number;
}) {
  const [max, setMax] = useState(first);
  return (
    <div class="differences">
      <ul>
        {of.slice(0, max).map((difference) => (
          <Row key={difference.place} difference={difference} />
        ))}
      </ul>
      <More left={of.length - max} noun="more difference" onClick={() => setMax(max + MORE)} />
    </div>
  );
}

function More({
  left,
  noun,
  onClick,
}: {
  readonly left: number;
  readonly noun: string;
  readonly onClick: () => void;
}) {
  if (left <= 0) return null;
  return (
    <button type="button" class="more" onClick={onClick}>
      {count(left, noun)}…
    </button>
  );
}

function Row({ difference }: { readonly difference: Difference }) {
  const sign = signOf(difference);
  const [from, to] = [textOf(difference.from), textOf(difference.to)];
  const isLong = [from, to].some(
    (text) => text !== null && (text.length > MAX_INLINE_CHARACTERS || text.includes('\n')),
  );
  return (
    <li>
      <span class={`sign ${KINDS[sign]}`} role="img" aria-label={KINDS[sign]}>
        {sign}
      </span>
      <Text of={difference.place} />
      {isLong ? (
        <Lines from={from ?? ''} to={to ?? ''} />
      ) : (
        <span class="change">
          {from !== null && (
            <del>
              <Text of={from} />
            </del>
          )}
          {from !== null && to !== null && <span class="muted">→</span>}
          {to !== null && (
            <ins>
              <Text of={to} />
            </ins>
          )}
        </span>
      )}
    </li>
  );
}

function textOf(content: Difference['from']): string | null {
  if (content === undefined) return '(unknown)';
  if (content === null || typeof content === 'string') return content;
  return content.map((rule) => `${ruleText(rule)}\n`).join('') || '(no rules)';
}

const LINE_CLASSES: Readonly<Record<string, string>> = { '+': 'added', '-': 'removed', ' ': 'same' };

function Lines({ from, to }: { readonly from: string; readonly to: string }) {
  const lines = useMemo(() => compare(from, to), [from, to]);
  const [max, setMax] = useState(FIRST_LINES);
  return (
    <div class="lines">
      {lines.slice(0, max).map((line, i) => (
        <div key={i} class={LINE_CLASSES[line.charAt(0)] ?? 'muted'}>
          {`${line.charAt(0)} ${printableLines(line.slice(1))}`}
        </div>
      ))}
      <More left={lines.length - max} noun="more line" onClick={() => setMax(max + MORE)} />
    </div>
  );
}

/** The lines of a unified diff. */
function compare(from: string, to: string): string[] {
  const patch = structuredPatch('', '', from, to, '', '', { context: 3, maxEditLength: MAX_EDITS });
  const marked = (sign: string, text: string) =>
    text === '' ? [] : text.split('\n').map((line) => sign + line);
  if (patch === undefined) return [...marked('-', from), ...marked('+', to)];
  return patch.hunks.flatMap(({ lines }, i) => (i === 0 ? lines : ['⋯', ...lines]));
}
