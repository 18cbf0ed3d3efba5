import type { ContentCommand, StateReader, Version } from '@metad/kv-store';
import type { SignedVoterList } from '../invitations/voter-list.ts';

/** The prefix of a voter list's setting key. The serial follows. */
const VOTER_LIST_SETTING = 'roster/';
/**
 * How many voter lists the state keeps. Each replacement of a voter creates two lists. A learner with an older list can
 * still follow the chain if one of that list's voters has signed a kept list.
 */
const KEPT_VOTER_LISTS = 200;

/** Reads the signed voter lists (see voter-list.ts) from the state of this node. `VoterListKeeper` writes them. */
export class VoterLists {
  readonly #state: Pick<StateReader, 'read'>;
  readonly #version: () => Version;
  #cached: { readonly version: Version; readonly all: readonly SignedVoterList[] } | null = null;

  constructor(state: Pick<StateReader, 'read'>, version: () => Version) {
    this.#state = state;
    this.#version = version;
  }

  /** All kept lists, the oldest first. */
  get all(): readonly SignedVoterList[] {
    const version = this.#version();
    if (this.#cached?.version !== version) {
      const stored = this.#state.read((view) => view.settings(VOTER_LIST_SETTING));
      this.#cached = { version, all: stored.map(([, text]) => JSON.parse(text)) };
    }
    return this.#cached.all;
  }

  /** Drops the cache. It is keyed by the version, and a repair replaces the rows without changing the version. */
  forget(): void {
    this.#cached = null;
  }

  get last(): SignedVoterList | undefined {
    return this.all.at(-1);
  }
}

/**
 * Returns the operations that store a voter list and drop the oldest list (an empty value deletes a setting). Of two
 * voters that write the same serial, the first wins.
 */
export function addVoterList(voterList: SignedVoterList): ContentCommand[] {
  const settingOf = (serial: number) =>
    `${VOTER_LIST_SETTING}${String(Math.max(serial, 0)).padStart(12, '0')}`;
  return [
    { type: 'initSettings', settings: [[settingOf(voterList.serial), JSON.stringify(voterList)]] },
    { type: 'setSettings', settings: [[settingOf(voterList.serial - KEPT_VOTER_LISTS), '']] },
  ];
}
