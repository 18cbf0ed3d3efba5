import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { namingFile, StoreError, unlessFull } from '@metad/kv-store';
import { createDirectory } from '@metad/kv-store/internal';
import { writeDurably } from '../../../common/files/text-file.ts';
import { LEARNER_KEY_FILE } from '../../config/invited-start.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import type { Invitation } from '../../invitations/invitation-text.ts';
import { KeyPair, learnerIdOf } from '../../invitations/key-pair.ts';
import { ROSTER, type Roster } from '../../invitations/voter-list.ts';
import type { Trust } from '../../peers/invited/greet-voter.ts';
import { IdentityError } from './identity.ts';

const ROSTER_FILE = 'voters.json';

/** Reads the key of an invited learner, and makes it at the first start. Throws a StoreError. */
export function openLearnerKey(dataDir: string): KeyPair {
  createDirectory(dataDir);
  return KeyPair.inFile(join(dataDir, LEARNER_KEY_FILE));
}

/** Gives an invited learner the id of its key. Returns any other configuration as it is. Throws a StoreError. */
export function withLearnerId(config: NodeConfig): NodeConfig {
  if (config.start.type !== 'invited') return config;
  return { ...config, id: learnerIdOf(openLearnerKey(config.dataDir).publicKey) };
}

/**
 * Returns the roster with which an invited learner starts: the saved one, or a later one in its invitation. `cluster` is
 * the one that it has joined, if any. Throws an IdentityError or a StoreError.
 */
export function firstRoster(dataDir: string, invitation: Invitation | null, cluster: string | null): Roster {
  const [saved, given] = [readRoster(join(dataDir, ROSTER_FILE)), invitation?.roster];
  if (given !== undefined && (cluster ?? given.cluster) !== given.cluster)
    throw new IdentityError(
      `the invitation is for another cluster than the data in ${dataDir}, as after a restore; use an empty data_dir`,
    );
  const isSavedBetter =
    given === undefined || (saved?.cluster === given.cluster && saved.serial > given.serial);
  const roster = isSavedBetter ? saved : given;
  if (roster !== null) return roster;
  throw new IdentityError(
    `the invited learner in ${dataDir} knows no voters; start it with --invitation_file`,
  );
}

function readRoster(file: string): Roster | null {
  if (!existsSync(file)) return null;
  try {
    return ROSTER.parse(JSON.parse(readFileSync(file, 'utf8')));
  } catch (cause) {
    throw new StoreError('damaged', `${file} can't be read: remove it, and start with an invitation`, {
      cause,
    });
  }
}

/** The roster of an invited learner, which it keeps in its data directory. */
export class SavedRoster implements Trust {
  readonly #file: string;
  readonly #onChange: () => void;
  #roster: Roster;
  #isSaved = false;

  /** Throws a StoreError. */
  constructor(dataDir: string, first: Roster, onChange: () => void) {
    this.#file = join(dataDir, ROSTER_FILE);
    this.#roster = first;
    this.#onChange = onChange;
    this.save();
  }

  get roster(): Roster {
    return this.#roster;
  }

  follow({ cluster, serial, voters }: Roster): void {
    if (serial <= this.#roster.serial) return;
    this.#roster = { cluster, serial, voters };
    this.#isSaved = false;
    this.#onChange();
  }

  /** Saves a roster that has changed. On a full disk the next call tries again. Throws a StoreError. */
  save(): void {
    if (this.#isSaved) return;
    this.#isSaved = unlessFull(() => {
      namingFile(this.#file, () => writeDurably(this.#file, `${JSON.stringify(this.#roster)}\n`));
      return true;
    }, false);
  }
}
