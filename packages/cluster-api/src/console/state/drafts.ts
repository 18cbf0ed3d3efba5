import { useState } from 'preact/hooks';

// Typed text outlives its form: the user may look at another page, or have to sign in again. It may contain secrets, so it stays
// in memory.
const drafts = new Map<string, unknown>();

/** Like `useState`, but kept by name until it is set to null. */
export function useDraft<Draft>(name: string): [Draft | null, (draft: Draft | null) => void] {
  const [, render] = useState({});
  const set = (draft: Draft | null): void => {
    if (draft === null) drafts.delete(name);
    else drafts.set(name, draft);
    render({});
  };
  return [(drafts.get(name) as Draft | undefined) ?? null, set];
}

export function hasDrafts(): boolean {
  return drafts.size > 0;
}

export function dropDrafts(): void {
  drafts.clear();
}

/** Lets the browser ask before it closes or reloads a page with unsaved text. */
export function guardDrafts(): void {
  addEventListener('beforeunload', (event) => {
    if (hasDrafts()) event.preventDefault();
  });
}
