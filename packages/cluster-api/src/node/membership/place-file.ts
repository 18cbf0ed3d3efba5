import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { namingFile, unlessFull, writeDurably } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { NodeConfig } from '../../config/node-config.ts';
import { unlessFailed } from '../../process/unless-failed.ts';
import { formatAddress } from '../../user-input/address.ts';

/** `os.networkInterfaces` needs a netlink socket, which the systemd unit forbids. */
const INTERFACES = '/sys/class/net';

const PLACE = z.object({
  advertise: z.string().nullable(),
  listen: z.string(),
  /** A cloned VM has the settings of its original, but other MAC addresses. */
  macs: z.array(z.string()),
  /** Set once this directory has met another process of its member. */
  isCopy: z.boolean().optional(),
});
type Place = z.output<typeof PLACE>;

/** Records in `place.json` where the member last ran, so that a copy of its directory notices that it is elsewhere. */
export class PlaceFile {
  readonly #file: string;
  readonly #here: Place;
  readonly #isContainer: boolean;
  #saved: Place | null;

  constructor({ dataDir, start, advertiseCluster, listen, listenCluster }: NodeConfig) {
    this.#file = join(dataDir, 'place.json');
    // The bridges of a clone keep their addresses, so virtual interfaces are used only if there is no network card.
    const all = unlessFailed(() => readdirSync(INTERFACES)) ?? [];
    const cards = all.filter((name) => existsSync(join(INTERFACES, name, 'device')));
    this.#isContainer = cards.length === 0;
    this.#here = {
      advertise: advertiseCluster,
      listen: formatAddress(start.type === 'invited' ? listen : listenCluster),
      macs: (this.#isContainer ? all : cards).flatMap(macOf),
    };
    this.#saved = unlessFailed(() => PLACE.parse(JSON.parse(readFileSync(this.#file, 'utf8')))) ?? null;
  }

  /** False after a restore, for a directory of a release before 0.11.0, and if the file is damaged. */
  get isKnown(): boolean {
    return this.#saved !== null;
  }

  get isCopy(): boolean {
    return this.#saved?.isCopy === true;
  }

  get hasNewAddress(): boolean {
    return this.#saved !== null && this.#saved.advertise !== this.#here.advertise;
  }

  /** Whether the node listens elsewhere, but advertises its earlier address, for example from `initial_cluster`. */
  get advertisesOldAddress(): boolean {
    return this.#saved !== null && this.#saved.listen !== this.#here.listen && !this.hasNewAddress;
  }

  /** Whether the node has the same addresses and the same machine as before. A machine may gain and lose interfaces. */
  get isUnchanged(): boolean {
    const macs = this.#saved?.macs ?? [];
    return this.#hasSameSettings && (macs.length === 0 || macs.some((mac) => this.#here.macs.includes(mac)));
  }

  /** A container gets new MAC addresses whenever it is created again. */
  get mayBeNewPod(): boolean {
    return this.#isContainer && this.#hasSameSettings;
  }

  get #hasSameSettings(): boolean {
    return this.#saved?.listen === this.#here.listen && !this.hasNewAddress && !this.isCopy;
  }

  /** Records that the member runs here. Throws a StoreError. */
  settle(): void {
    this.#save(this.#here);
  }

  /** Throws a StoreError. */
  markAsCopy(): void {
    this.#save({ ...(this.#saved ?? this.#here), isCopy: true });
  }

  /** If the disk is full, the next start examines the place again. */
  #save(place: Place): void {
    const text = JSON.stringify(place);
    if (text === JSON.stringify(this.#saved)) return;
    this.#saved = place;
    unlessFull(() => namingFile(this.#file, () => writeDurably(this.#file, `${text}\n`)), undefined);
  }
}

function macOf(name: string): string[] {
  const mac = unlessFailed(() => readFileSync(join(INTERFACES, name, 'address'), 'utf8').trim()) ?? '';
  return /[^0:]/.test(mac) ? [mac] : [];
}
