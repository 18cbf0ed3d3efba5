import { useState } from 'preact/hooks';
import { readStored, writeStored } from './storage.ts';

// A draft is the unsaved content of a form. It outlives the form: the user may look at another page, reload, or have to
// sign in again. A draft may contain secrets, so it is kept in memory. It is in the tab's storage only from the
// unloading of the page until the next load.

/**
 * The key in the storage. Raise its number when a draft changes its shape, because a reload may bring a new release.
 */
const STORED_AS = 'drafts 1';

let drafts = new Map<string, unknown>();
/** The name of the credential that created the drafts. Null for the manage token, or without a token. */
let owner: string | null = null;

/** Like `useState`, but kept by name until it is set to null. A draft may contain JSON values and maps. */
export function useDraft<Draft>(name: string): [Draft | null, (draft: Draft | null) => void] {
  const [, render] = useState({});
  const set = (draft: Draft | null): void => {
    if (draft === null) drafts.delete(name);
    else drafts.set(name, draft);
    render({});
  };
  return [(drafts.get(name) as Draft | undefined) ?? null, set];
}

/** Asks for confirmation before typed text is dropped. */
export function mayDiscard(isChanged: boolean): boolean {
  return !isChanged || confirm('Discard your unsaved changes?');
}

export function hasDrafts(): boolean {
  return drafts.size > 0;
}

export function dropDrafts(): void {
  drafts.clear();
}

/**
 * Records who has signed in, and drops the drafts of any other credential: they contain values that the new credential
 * may not be allowed to read.
 */
export function setDraftOwner(name: string | null): void {
  if (name !== owner) dropDrafts();
  owner = name;
}

/** Carries the drafts across a reload, and lets the browser ask before it closes a page that has some. */
export function guardDrafts(): void {
  const stored = readStored('sessionStorage', STORED_AS);
  if (stored !== null)
    ({ owner, drafts } = JSON.parse(stored, (_, part) => (part?.pairs ? new Map(part.pairs) : part)));
  addEventListener('pageshow', () => writeStored('sessionStorage', STORED_AS, null));
  addEventListener('pagehide', () => {
    if (hasDrafts())
      writeStored(
        'sessionStorage',
        STORED_AS,
        JSON.stringify({ owner, drafts }, (_, part) => (part instanceof Map ? { pairs: [...part] } : part)),
      );
  });
  addEventListener('beforeunload', (event) => {
    if (hasDrafts()) event.preventDefault();
  });
}
