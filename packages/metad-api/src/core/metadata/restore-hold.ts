import { writeOf } from '@metad/kv-store';
import { HOLD_SETTING, type SettingsReader } from '@metad/kv-store/internal';
import type { UnconfirmedRestore } from '../../client/cluster-status.ts';
import { type Problem, unavailable } from '../http/problem.ts';
import type { Replica } from '../replica.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { Clock } from '../wait/deadlines.ts';

export const CONFIRM_RESTORE = { type: 'setSettings', settings: [[HOLD_SETTING, '']] } as const;

export const UNCONFIRMED_RESTORE = unavailable(
  'this cluster was restored from a backup or salvaged, and serves no guest or gateway until an admin runs metadctl confirm-restore',
);

const RETRY_MS = 500;

export function unconfirmedRestoreIn(view: Pick<SettingsReader, 'setting'>): UnconfirmedRestore | undefined {
  const text = view.setting(HOLD_SETTING);
  return text === undefined ? undefined : JSON.parse(text);
}

export interface RestoreHoldOptions {
  /** Whether this node confirms a restore of the cluster by itself. Default: false. */
  readonly trustsBackup?: boolean | undefined;
  /** Called the first time that this node refuses a client because the restore of the cluster is not confirmed. */
  readonly onUnconfirmedRestore?: (message: string) => void;
  readonly onError?: (error: unknown, requestId: string) => void;
}

interface HoldParts extends RestoreHoldOptions {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly clock: Clock;
}

/**
 * Keeps a restored cluster from acting on the grants in its backup until an admin has confirmed them. Since the backup,
 * a key may have been revoked, and an address, a VLAN or a host may have passed to another tenant.
 */
export class RestoreHold {
  readonly #parts: HoldParts;
  readonly stop: () => void;
  /** No write adds a hold, so the setting is not read again once it was found missing, until the state is replaced. */
  #isConfirmed = false;
  #isConfirming = false;
  #hasRefused = false;

  constructor(parts: HoldParts) {
    this.#parts = parts;
    const { feed, clock, trustsBackup, onError = console.error } = parts;
    // A repair or a snapshot can install the state of a salvaged node, which has a hold.
    feed.listenFirst((changes) => {
      if (changes.some(({ type }) => type === 'reset')) this.#isConfirmed = false;
    });
    const confirm = () => this.#confirm().catch((error) => onError(error, ''));
    this.stop = trustsBackup ? clock.every(RETRY_MS, confirm) : () => undefined;
  }

  /** Must not be read inside a transaction. */
  get refusesGuests(): boolean {
    return !this.#parts.trustsBackup && this.#isHeld();
  }

  /** Returns the refusal of all guests and gateways, or null. This code runs for every read, outside a transaction. */
  findProblem(): Problem | null {
    if (!this.refusesGuests) return null;
    if (!this.#hasRefused) this.#parts.onUnconfirmedRestore?.(UNCONFIRMED_RESTORE.message);
    this.#hasRefused = true;
    return UNCONFIRMED_RESTORE;
  }

  #isHeld(): boolean {
    const { feed } = this.#parts;
    if (this.#isConfirmed || feed.version === 0) return false;
    return feed.read((view, version) => {
      if (unconfirmedRestoreIn(view) !== undefined) return true;
      // An empty state proves nothing, because the node has yet to receive the cluster's state.
      this.#isConfirmed = version > 0;
      return false;
    });
  }

  /** Confirms for the whole cluster, so that nodes without `trustsBackup` serve too. */
  async #confirm(): Promise<void> {
    if (this.#isConfirming || !this.#isHeld()) return;
    this.#isConfirming = true;
    await this.#parts.replica.propose(writeOf([CONFIRM_RESTORE])).finally(() => {
      this.#isConfirming = false;
    });
  }
}
