import { canonicalPath } from '@metad/kv-store/internal/portable';
import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { mayAccess, pathsOf } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { take, useRead } from '../state/use-read.ts';
import { MAX_PATH_CHARACTERS } from './limits.ts';
import { Text } from './text.tsx';

// Help with typed paths: completions, and a check for paths without data.

const MAX_COMPLETIONS = 8;
/** The most targets that `useEmptyTargets` checks. Each takes one request. */
const MAX_CHECKED = 20;

type TextField = HTMLInputElement | HTMLTextAreaElement;

/**
 * Returns the path that ends at the caret: a whole line, the path after `KEY=`, or the last path of `KEY=/A,/B`. Null
 * if there is none.
 */
export function pathBefore(text: string, caret: number): string | null {
  const line = text.slice(0, caret).split('\n').at(-1)?.trimStart() ?? '';
  const path =
    line
      .replace(/^[^=/]*=/, '')
      .split(/,(?=\/)/)
      .at(-1) ?? '';
  return path.startsWith('/') && path.length <= MAX_PATH_CHARACTERS ? path : null;
}

/** Wraps a text field, and offers completions for the path at its caret. `text` is the content of that field. */
export function PathCompletion({
  text,
  children,
}: {
  readonly text: string;
  readonly children: ComponentChildren;
}) {
  const { client, scopes } = useSession();
  const [caret, setCaret] = useState(0);
  const typed = pathBefore(text, caret);
  const field = useRef<TextField | null>(null);
  const { value: paths = [], isOutdated } = useRead(
    String(typed),
    async (options) => {
      if (typed === null) return [];
      const branch = typed.slice(0, typed.lastIndexOf('/') + 1);
      if (!mayAccess(scopes, 'read', canonicalPath(branch)))
        return pathsOf(scopes, 'read')
          .filter((path) => path.startsWith(typed))
          .slice(0, MAX_COMPLETIONS);
      const names = client.data.names(canonicalPath(branch), {
        ...options,
        prefix: typed.slice(branch.length),
      });
      return (await take(names, MAX_COMPLETIONS)).map((name) => branch + name);
    },
    { keepsLast: true },
  );
  const trackCaret = ({ target }: Event): void => {
    if (!(target instanceof HTMLInputElement || target instanceof HTMLTextAreaElement)) return;
    field.current = target;
    setCaret(target.selectionEnd ?? 0);
  };
  const complete = (path: string): void => {
    const input = field.current;
    if (input === null || typed === null) return;
    // The rest of a name in which the caret stands is replaced too.
    const rest = /^[^\n/,]*/.exec(text.slice(caret))?.[0] ?? '';
    input.setRangeText(path, caret - typed.length, caret + rest.length, 'end');
    input.focus();
    input.dispatchEvent(new Event('input', { bubbles: true }));
  };
  const offered = paths
    .map((path) => path.replace(/\/$/, ''))
    .filter((path) => typed !== null && path !== typed && path.startsWith(typed));
  return (
    <div class="completing" onInput={trackCaret}>
      {children}
      <fieldset class="completions" aria-label="Completions" aria-busy={isOutdated}>
        {offered.map((path) => (
          <button key={path} type="button" class="chip" onClick={() => complete(path)}>
            <Text of={path} />
          </button>
        ))}
      </fieldset>
    </div>
  );
}

/**
 * Returns those targets of a mapping (the paths that its keys lead to) that have no data. It checks only the first
 * `MAX_CHECKED` that the token may read.
 */
export function useEmptyTargets(targets: readonly string[]): readonly string[] {
  const { client, scopes } = useSession();
  const checked = [...new Set(targets)]
    .filter((path) => path.length <= MAX_PATH_CHARACTERS && mayAccess(scopes, 'read', canonicalPath(path)))
    .slice(0, MAX_CHECKED);
  const { value: empty = [] } = useRead(
    JSON.stringify(checked),
    async (options) => {
      const pages = await Promise.all(
        checked.map((path) => client.data.firstLeaves(canonicalPath(path), { ...options, pageSize: 1 })),
      );
      return checked.filter((_, i) => pages[i]?.leaves.length === 0);
    },
    { keepsLast: true, isCostly: true },
  );
  return empty.filter((path) => checked.includes(path));
}
