import type { ContentCommand, StateReader, Version } from '@metad/kv-store';
import type { SignedRoster } from '../../invitations/voter-list.ts';

const ROSTER_SETTING = 'roster/';
/** Each replacement of a voter makes two. An older roster still leads on if one of its voters has signed a kept one. */
const KEPT_ROSTERS = 200;

/** The rosters in the state of this node. */
export class Rosters {
  readonly #state: Pick<StateReader, 'read'>;
  readonly #version: () => Version;
  #cached: { readonly version: Version; readonly all: readonly SignedRoster[] } | null = null;

  constructor(state: Pick<StateReader, 'read'>, version: () => Version) {
    this.#state = state;
    this.#version = version;
  }

  /** The oldest first. */
  get all(): readonly SignedRoster[] {
    const version = this.#version();
    if (this.#cached?.version !== version) {
      const stored = this.#state.read((view) => view.settings(ROSTER_SETTING));
      this.#cached = { version, all: stored.map(([, text]) => JSON.parse(text)) };
    }
    return this.#cached.all;
  }

  get last(): SignedRoster | undefined {
    return this.all.at(-1);
  }
}

/** Of two voters that write the same serial, the first one wins. */
export function addRoster(roster: SignedRoster): ContentCommand[] {
  const settingOf = (serial: number) => `${ROSTER_SETTING}${String(Math.max(serial, 0)).padStart(12, '0')}`;
  return [
    { type: 'initSettings', settings: [[settingOf(roster.serial), JSON.stringify(roster)]] },
    { type: 'setSettings', settings: [[settingOf(roster.serial - KEPT_ROSTERS), '']] },
  ];
}
