import type { Change, Version } from '@metad/kv-store';
import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import { PROFILE_NAME } from '@metad/kv-store/internal/vm';
import type { Sender } from '../../core/http/api-request.ts';
import { addressOf, inNetwork, NETWORK_NAME } from '../../core/http/client-name.ts';
import { canonicalAddress } from '../../core/http/ip-address.ts';
import { badRequest, type Checked, ok, refuse } from '../../core/http/problem.ts';
import type { RestoreHold } from '../../core/metadata/restore-hold.ts';
import type { MetadSettings } from '../../core/settings.ts';
import { RECORDS_PER_ENTITLEMENT } from '../../core/view/clients.ts';
import type { Feed } from '../../core/view/feed.ts';
import { Assignments, revisionIn } from './assignments.ts';
import { accessOf, type GatewayAccess } from './gateway-access.ts';
import { type GatewayKey, gatewayKeyAt, gatewayKeysIn, hasExpired, revokedKeyAt } from './gateway-keys.ts';
import {
  GUEST_ADDRESS_HEADER,
  HOME_HEADER,
  MAC,
  MARK_HEADER,
  MAX_VM_NAME_BYTES,
  NIC_HEADER,
  OTHER_MACS_HEADER,
  OTHER_NICS_HEADER,
  PROOF,
  PROOF_HEADER,
  SEGMENT_HEADER,
  TAGS_HEADER,
  UUID,
  UUID_HEADER,
  VM_HEADER,
} from './gateway-protocol.ts';
import { RecordCache } from './record-cache.ts';
import { createMark } from './tenant-mark.ts';
import { type Holder, type KnownVm, readHolder, tenantOfVm } from './tenant-rule.ts';

const UNKNOWN_KEY = refuse({
  reason: 'unauthorized',
  message:
    'the key of this gateway is unknown or revoked; create a new configuration file with metadctl gateway add',
});

const NIC = /^((?:[0-9a-f]{2}:){5}[0-9a-f]{2})@(.*)$/;
const NO_NIC = refuse(badRequest('X-Metad-Gateway-Nic: expected a NIC such as 52:54:00:00:00:13@lan'));

/** A node ignores further NICs and tags of a VM. */
export const MAX_ITEMS_PER_VM = 64;

/** What a gateway says about the guest that sent a request. See `Caller`. */
interface NamedNic {
  readonly via: 'gateway';
  readonly client: string;
  readonly gateway: string;
  readonly guestAddress?: string;
  readonly vm?: string;
  readonly uuid?: string;
}

/** The result of `findNic`, with the headers that it was read from. */
interface KnownNic {
  readonly address: string | undefined;
  readonly vm: string | undefined;
  readonly uuid: string | undefined;
  readonly network: string;
  readonly result: { readonly type: 'ok'; readonly value: NamedNic };
}

/** Valid headers of a `KnownNic` are shorter. */
const MAX_KEPT_CHARACTERS = 512;

interface GatewaysParts {
  readonly feed: Feed;
  /** Returns the cluster's time. */
  readonly now: () => number;
  readonly restoreHold: RestoreHold;
  readonly settings: MetadSettings;
}

/** The gateways in the state of this node. */
export class Gateways {
  /** The host of each NIC. */
  readonly holders: RecordCache<Holder | null>;
  readonly #feed: Feed;
  readonly #now: () => number;
  readonly #restoreHold: RestoreHold;
  /** The keys that were found at `#version`. Misses are not cached, so unknown keys can't fill it. */
  readonly #found = new Map<string, GatewayAccess>();
  #version: Version | null = null;
  #assignments: Assignments | null = null;
  /** The last result of `findNic`, which is called several times for one request. */
  #last: { readonly request: Sender; readonly key: GatewayAccess; readonly nic: Checked<NamedNic> } | null =
    null;
  /** By the header with the NIC. A guest's requests all have the same value there. */
  readonly #nics = new Map<string, KnownNic>();
  readonly #maxNics: number;
  /** The number of clients that have changed their owner since `#forgetRemovedNics` last cleared `#nics`. */
  #ownerChanges = 0;

  constructor({ feed, now, restoreHold, settings }: GatewaysParts) {
    const maxEntries = RECORDS_PER_ENTITLEMENT * settings.maxCachedClients;
    this.holders = new RecordCache({
      feed,
      maxEntries,
      changedBy: ['owner'],
      isClearedBy: mayChangeTenants,
      load: readHolder,
    });
    this.#feed = feed;
    this.#now = now;
    this.#restoreHold = restoreHold;
    this.#maxNics = maxEntries / 4;
    feed.listen(
      (changes) => {
        for (const change of changes)
          if (change.type === 'owner') this.#forgetRemovedNics(change.hosts.length);
      },
      ['owner'],
    );
    // A repair replaces the rows without a new version.
    feed.onReset(() => {
      this.#found.clear();
      this.#assignments = null;
    });
  }

  /**
   * Clears `#nics` once many entries may belong to removed hosts. Deleting a single entry would not be enough, because
   * the guest's last request follows the removal, and adds the entry again.
   */
  #forgetRemovedNics(changed: number): void {
    this.#ownerChanges += changed;
    if (this.#ownerChanges < this.#nics.size) return;
    this.#ownerChanges = 0;
    this.#nics.clear();
  }

  /** Returns a valid key, or why it is refused. It may open a read transaction, so it must not run inside one. */
  check(fingerprint: string): Checked<GatewayAccess> {
    const key = this.#find(fingerprint);
    if (key === null) return UNKNOWN_KEY;
    const problem = this.#restoreHold.findProblem();
    if (problem !== null) return refuse(problem);
    if (!hasExpired(key, this.#now())) return ok(key);
    const message = `the key of the gateway ${key.name} has expired; create a new configuration file with metadctl gateway add`;
    return refuse({ reason: 'unauthorized', message });
  }

  /** Returns a key even if it has expired or is revoked. Null for that of a stranger. Must not run inside a transaction. */
  recall(fingerprint: string): GatewayAccess | null {
    return (
      this.#find(fingerprint) ??
      this.#feed.read((view) => this.#accessOf(view, revokedKeyAt(view, fingerprint)))
    );
  }

  keys(view: StateView): GatewayAccess[] {
    const assignments = this.assignments(view);
    return gatewayKeysIn(view).map((key) => accessOf(key, assignments));
  }

  /** Reads only one setting, unless the assignments have changed. */
  assignments(view: StateView): Assignments {
    if (this.#assignments?.revision !== revisionIn(view)) this.#assignments = new Assignments(view);
    return this.#assignments;
  }

  #accessOf(view: StateView, key: GatewayKey | null): GatewayAccess | null {
    return key && accessOf(key, this.assignments(view));
  }

  /** Returns the NIC that a request specifies, if the key of its connection allows that. */
  findNic(request: Sender, fingerprint: string): Checked<NamedNic> {
    const key = this.check(fingerprint);
    if (key.type === 'problem') return key;
    if (this.#last?.request !== request || this.#last.key !== key.value)
      this.#last = { request, key: key.value, nic: this.#readNic(request, key.value) };
    return this.#last.nic;
  }

  #readNic(request: Sender, key: GatewayAccess): Checked<NamedNic> {
    const nic = request.header(NIC_HEADER) ?? '';
    const known = this.#nics.get(nic);
    if (known !== undefined && isRepeat(known, request, key)) return known.result;
    const client = readNic(nic, key, request.header(SEGMENT_HEADER));
    if (client.type === 'problem') return client;
    const read = readGuest(request, client.value, key);
    if (this.#nics.size >= this.#maxNics) this.#nics.clear();
    if (`${read.address}${read.vm}${read.uuid}`.length <= MAX_KEPT_CHARACTERS) this.#nics.set(nic, read);
    return read.result;
  }

  /** Returns the NICs of a request's VM that the key allows, beginning with `nic`, and the tags that could select a profile. */
  describeVm(request: Sender, nic: string): Omit<KnownVm, 'uuid'> {
    const key = this.#find(request.gatewayKey ?? '');
    const listed = (header: string) => request.header(header)?.split(',', MAX_ITEMS_PER_VM) ?? [];
    const otherMacs = listed(OTHER_MACS_HEADER);
    const others = listed(OTHER_NICS_HEADER).flatMap((text) => {
      const [name = '', segment] = text.split('=', 2);
      const other = key && readNic(name, key, segment);
      if (other?.type === 'ok') return other.value;
      otherMacs.push(addressOf(name));
      return [];
    });
    const proof = request.header(PROOF_HEADER) ?? '';
    return {
      nics: [...new Set([nic, ...others])],
      tags: listed(TAGS_HEADER).filter((tag) => PROFILE_NAME.test(tag)),
      otherMacs: otherMacs.filter((mac) => MAC.test(mac)),
      home: request.header(HOME_HEADER),
      markOf: () => request.header(MARK_HEADER),
      ...(PROOF.test(proof) && { proof }),
    };
  }

  /** Returns the mark of a VM that `nic` gives no host. It must not run inside a transaction. */
  markWithoutHost(request: Sender, nic: string, uuid = ''): string {
    const vm = { ...this.describeVm(request, nic), uuid };
    return this.#feed.read((view, version) =>
      createMark(
        tenantOfVm(view, nic, vm) || view.registry().tenants().ofNetwork(networkNameOf(nic)),
        version,
      ),
    );
  }

  /** Whether a gateway with a valid key may serve NICs of this network. It reads all keys. */
  serves(view: StateView, network: string): boolean {
    const now = this.#now();
    return this.keys(view).some((key) => key.reads(network) && !hasExpired(key, now));
  }

  #find(fingerprint: string): GatewayAccess | null {
    const { version } = this.#feed;
    if (version !== this.#version) this.#found.clear();
    this.#version = version;
    const key =
      this.#found.get(fingerprint) ??
      this.#feed.read((view) => this.#accessOf(view, gatewayKeyAt(view, fingerprint)));
    if (key !== null) this.#found.set(fingerprint, key);
    return key;
  }
}

/** The settings include each `TenantRecord`. A change of a profile has the type `owner`, and lists no client. */
function mayChangeTenants(change: Change): boolean {
  if (change.type === 'owner') return change.hosts.length === 0;
  return change.type === 'settings' || change.type === 'network';
}

function isRepeat(known: KnownNic, request: Sender, { name, reads }: GatewayAccess): boolean {
  return (
    known.result.value.gateway === name &&
    reads(known.network, request.header(SEGMENT_HEADER)) &&
    known.address === request.header(GUEST_ADDRESS_HEADER) &&
    known.vm === request.header(VM_HEADER) &&
    known.uuid === request.header(UUID_HEADER)
  );
}

function readGuest(request: Sender, client: string, key: GatewayAccess): KnownNic {
  const [address, vm, uuid] = [GUEST_ADDRESS_HEADER, VM_HEADER, UUID_HEADER].map((name) =>
    request.header(name),
  );
  const [guestAddress, name] = [canonicalAddress(address ?? ''), readVmName(vm ?? '')];
  const value: NamedNic = {
    via: 'gateway',
    client,
    gateway: key.name,
    ...(guestAddress !== null && { guestAddress }),
    ...(name !== '' && { vm: name }),
    ...(uuid !== undefined && UUID.test(uuid) && { uuid }),
  };
  return { address, vm, uuid, network: networkNameOf(client), result: { type: 'ok', value } };
}

/** Returns the name of the client for a gateway's `MAC@NETWORK`, if its key allows that network. */
export function readNic(
  text: string,
  { name, reads, managedBridges }: GatewayAccess,
  segment?: string,
): Checked<string> {
  const [, mac, network = ''] = NIC.exec(text) ?? [];
  if (mac === undefined || !NETWORK_NAME.test(network)) return NO_NIC;
  if (reads(network, segment)) return ok(inNetwork(mac, network));
  const advice = managedBridges
    ? `see its networks and bridges in metadctl gateway show ${name}`
    : 'create a new configuration file with metadctl gateway add';
  const message = `the gateway ${name} is not allowed to serve the network ${network}; ${advice}`;
  return refuse({ reason: 'forbidden', message });
}

/** Returns '' for a name that is malformed or too long. The name is only for operators, so the guest is still served. */
function readVmName(encoded: string): string {
  try {
    const name = decodeURIComponent(encoded);
    return Buffer.byteLength(name) > MAX_VM_NAME_BYTES ? '' : name;
  } catch {
    return '';
  }
}
