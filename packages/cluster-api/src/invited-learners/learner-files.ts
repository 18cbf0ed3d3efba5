import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { StoreError } from '@metad/kv-store';
import { createDirectory, namingFile, unlessFull, writeDurably } from '@metad/kv-store/internal';
import { LEARNER_KEY_FILE } from '../config/invited-start.ts';
import type { NodeConfig } from '../config/node-config.ts';
import type { Invitation } from '../invitations/invitation-text.ts';
import { KeyPair, learnerIdOf } from '../invitations/key-pair.ts';
import { VOTER_LIST, type VoterList } from '../invitations/voter-list.ts';
import { IdentityError } from '../node/membership/identity.ts';
import type { TrustedVoters } from './links/verify-voter.ts';

// The files of an invited learner: its key, and the voter list that it trusts. The learner's node id is derived from
// its key. The key is saved before the learner dials, so the learner knows its id from the start, and a repeated join
// finds its own membership record.

const VOTER_LIST_FILE = 'voters.json';

/** Reads the key of an invited learner, and generates it at the first start. Throws a StoreError. */
export function openLearnerKey(dataDir: string): KeyPair {
  createDirectory(dataDir);
  const remedy =
    'remove this learner with metadctl member remove, and start it with an empty data directory and a new invitation';
  return KeyPair.inFile(join(dataDir, LEARNER_KEY_FILE), remedy);
}

/**
 * Returns an invited learner's configuration with the node id that is derived from its key. Returns any other
 * configuration unchanged. Throws a StoreError.
 */
export function withLearnerId(config: NodeConfig): NodeConfig {
  if (config.start.type !== 'invited') return config;
  return { ...config, id: learnerIdOf(openLearnerKey(config.dataDir).publicKey) };
}

/**
 * Returns the voter list with which an invited learner starts: the saved list, or a later list in its invitation.
 * `cluster` is the cluster that it has joined, if any. Throws an IdentityError or a StoreError.
 */
export function firstVoterList(
  dataDir: string,
  invitation: Invitation | null,
  cluster: string | null,
): VoterList {
  const [saved, fromInvitation] = [readVoterList(join(dataDir, VOTER_LIST_FILE)), invitation?.roster];
  if (fromInvitation !== undefined && (cluster ?? fromInvitation.cluster) !== fromInvitation.cluster)
    throw new IdentityError(
      `the invitation is for a different cluster than the data in ${dataDir}, for example after a restore; use an empty data_dir`,
    );
  const isSavedBetter =
    fromInvitation === undefined ||
    (saved?.cluster === fromInvitation.cluster && saved.serial > fromInvitation.serial);
  const voterList = isSavedBetter ? saved : fromInvitation;
  if (voterList !== null) return voterList;
  throw new IdentityError(
    `the invited learner in ${dataDir} has no saved list of voters to connect to; start it with --invitation_file`,
  );
}

function readVoterList(file: string): VoterList | null {
  if (!existsSync(file)) return null;
  try {
    return VOTER_LIST.parse(JSON.parse(readFileSync(file, 'utf8')));
  } catch (cause) {
    throw new StoreError('damaged', `${file} can't be read: remove it, and start with an invitation`, {
      cause,
    });
  }
}

/**
 * The latest voter list that an invited learner knows. It is kept in the data directory, so that a removed voter can't
 * come back with an older list.
 */
export class SavedVoterList implements TrustedVoters {
  readonly #file: string;
  readonly #onChange: () => void;
  #voterList: VoterList;
  #isSaved = false;

  /** Throws a StoreError. */
  constructor(dataDir: string, first: VoterList, onChange: () => void) {
    this.#file = join(dataDir, VOTER_LIST_FILE);
    this.#voterList = first;
    this.#onChange = onChange;
    this.save();
  }

  get voterList(): VoterList {
    return this.#voterList;
  }

  follow({ cluster, serial, voters }: VoterList): void {
    if (serial <= this.#voterList.serial) return;
    this.#voterList = { cluster, serial, voters };
    this.#isSaved = false;
    this.#onChange();
  }

  /** Saves a voter list that has changed. On a full disk the next call tries again. Throws a StoreError. */
  save(): void {
    if (this.#isSaved) return;
    this.#isSaved = unlessFull(() => {
      namingFile(this.#file, () => writeDurably(this.#file, `${JSON.stringify(this.#voterList)}\n`));
      return true;
    }, false);
  }
}
