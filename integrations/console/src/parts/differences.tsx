import { structuredPatch } from 'diff';
import { useMemo, useState } from 'preact/hooks';
import { type Difference, isSecret, signOf } from '../../../operator-shared/src/differences.ts';
import { plural, ruleText } from '../../../operator-shared/src/text.ts';
import { labelOf } from '../state/wording.ts';
import { Secret } from './secret.tsx';
import { printableLines, Text, withFinalSpaceShown } from './text.tsx';

/** Longer values are compared line by line, and shown in full. */
const MAX_INLINE_CHARACTERS = 120;
const FIRST_LINES = 60;
const BRIEF_LINES = 6;
const MORE_PER_CLICK = 500;
/** A comparison with more edits would block the page. Then both texts are shown whole. */
const MAX_EDITS = 1000;

const KINDS = { '+': 'added', '-': 'removed', '~': 'changed' } as const;

/** A difference, perhaps with a link to the page of the changed thing. */
export interface LinkedDifference extends Difference {
  readonly link?: string | undefined;
}

/**
 * Lists differences with their old and new content, `first` of them until the user asks for more. `isBrief` shows only
 * the start of long values, so that one of them can't fill a list of versions.
 */
export function Differences({
  of,
  first = 50,
  isBrief = false,
}: {
  readonly of: readonly LinkedDifference[];
  readonly first?: number;
  readonly isBrief?: boolean;
}) {
  const [max, setMax] = useState(first);
  return (
    <div class="differences">
      <ul>
        {of.slice(0, max).map((difference) => (
          <Row key={difference.place} difference={difference} isBrief={isBrief} />
        ))}
      </ul>
      <More left={of.length - max} noun="more difference" onClick={() => setMax(max + MORE_PER_CLICK)} />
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
      {plural(left, noun)}…
    </button>
  );
}

function Row({ difference, isBrief }: { readonly difference: LinkedDifference; readonly isBrief: boolean }) {
  const { link } = difference;
  const label = labelOf(difference);
  const sign = signOf(difference);
  const [from, to] = [textOf(difference.from), textOf(difference.to)];
  const isLong = [from, to].some(
    (text) => text !== null && (text.length > MAX_INLINE_CHARACTERS || text.includes('\n')),
  );
  const change = isLong ? (
    <Lines from={from ?? ''} to={to ?? ''} isBrief={isBrief} />
  ) : (
    <Inline from={from} to={to} />
  );
  return (
    <li>
      <span class={`sign ${KINDS[sign]}`} role="img" aria-label={KINDS[sign]}>
        {sign}
      </span>
      <Text of={label} link={link} />
      {isSecret(difference) ? <Secret of={`${from} ${to}`}>{change}</Secret> : change}
    </li>
  );
}

function Inline({ from, to }: Readonly<Record<'from' | 'to', string | null>>) {
  return (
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
  );
}

function textOf(content: Difference['from']): string | null {
  if (content === undefined) return '(unknown)';
  if (content === null || typeof content === 'string') return content;
  return content.map((rule) => `${ruleText(rule)}\n`).join('') || '(empty list: may read nothing)';
}

const LINE_CLASSES: Readonly<Record<string, string>> = { '+': 'added', '-': 'removed', ' ': 'same' };

function Lines({
  from,
  to,
  isBrief,
}: Readonly<Record<'from' | 'to', string>> & { readonly isBrief: boolean }) {
  const lines = useMemo(() => compare(from, to), [from, to]);
  const [max, setMax] = useState(isBrief ? BRIEF_LINES : FIRST_LINES);
  const width = max === BRIEF_LINES ? MAX_INLINE_CHARACTERS : Number.POSITIVE_INFINITY;
  const shown = lines.slice(0, max);
  const isCut = shown.some((line) => line.length > width);
  return (
    <div class="lines">
      {shown.map((line, i) => (
        <div key={i} class={LINE_CLASSES[line.charAt(0)] ?? 'muted'}>
          {`${line.charAt(0)} ${withFinalSpaceShown(printableLines(line.slice(1, width)) + (line.length > width ? '…' : ''))}`}
        </div>
      ))}
      {isCut && lines.length <= max ? (
        <button type="button" class="more" onClick={() => setMax(max + MORE_PER_CLICK)}>
          Show whole lines…
        </button>
      ) : (
        <More left={lines.length - max} noun="more line" onClick={() => setMax(max + MORE_PER_CLICK)} />
      )}
    </div>
  );
}

/** The lines of a unified diff. */
function compare(from: string, to: string): string[] {
  const patch = structuredPatch('', '', from, to, '', '', { context: 3, maxEditLength: MAX_EDITS });
  const marked = (sign: string, text: string) =>
    text === '' ? [] : text.split('\n').map((line) => sign + line);
  if (patch === undefined) return [...marked('-', from), ...marked('+', to)];
  const all = patch.hunks.flatMap(({ lines }, i) => (i === 0 ? lines : ['⋯', ...lines]));
  // Most values have no final line feed. The diff's note on that, a line that starts with `\`, matters only if a final
  // line feed is added or removed.
  const changesFinalLineFeed = from !== '' && to !== '' && from.endsWith('\n') !== to.endsWith('\n');
  return changesFinalLineFeed ? all : all.filter((line) => !line.startsWith('\\'));
}
