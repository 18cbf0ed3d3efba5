import { toBase64 } from '#platform';
import { isString } from './answer.ts';
import type { CallOptions } from './call.ts';
import type { HostCondition } from './delivery-vms.ts';
import type { JsonValue } from './documents.ts';
import { isList, isRecord } from './documents.ts';
import { targetOf } from './exchange.ts';
import type { HostMemberChanges, HostMembers } from './host-members.ts';
import {
  expectDocument,
  type ManageCalls,
  type ManageReadOptions,
  type WriteOptions,
  type WriteResult,
} from './manage-call.ts';
import {
  type Grant,
  isGrant,
  ManagedRecords,
  type Mapping,
  type PageOptions,
  type RecordState,
  segmentOf,
} from './managed-records.ts';
import type { TreeWriteOptions } from './managed-tree.ts';
import { MetadError } from './metad-error.ts';
import { isMissingRoute } from './older-nodes.ts';

export type BootFile = 'user-data' | 'vendor-data' | 'meta-data' | 'network-config' | 'network_data.json';

/** What the identity tokens of a host may say. Only an admin may change a host that has this. */
export interface HostIdentity {
  /** The host may ask for a token for each of these. */
  readonly audiences: readonly string[];
  /** Further JWT claims of its tokens. */
  readonly claims: Readonly<Record<string, string>>;
}

/** The VM for which a host was enrolled. Only `HostPatch.reattach` changes it. */
export interface Enrolled {
  readonly network: string;
  /** Through gateways, the host serves only the VM with this UUID. */
  readonly uuid: string;
  /** The VM's name at that time. Its owner has chosen it, so it is untrusted text, and need not be unique. */
  readonly vm: string;
  /** The hypervisor's id for the VM, which outlasts its NICs and its UUID. Absent if there was none. */
  readonly proof?: string;
  /** True if the guest gets `vm` as its FQDN. */
  readonly fqdn?: boolean;
}

/** The enrolled hosts whose VM no hypervisor has any more. */
export interface OrphanList {
  readonly hosts: readonly { readonly name: string; readonly id: string; readonly enrolled: Enrolled }[];
  /** How many enrolled hosts were checked. */
  readonly enrolled: number;
  /** The hosts whose VM may be gone or changed. They are not in `hosts`. Absent up to release 0.7.0. */
  readonly doubtful?: readonly { readonly name: string; readonly condition: HostCondition }[];
  /** The gateways that list only UUIDs, as those of release 0.7.0 do. They can't raise every doubt. */
  readonly uuidsOnly?: readonly string[];
}

/**
 * The record of a machine, such as a VM. By default its data are at `/nodes/NAME`. Its mapping and rules are those of
 * its first IP address, or else of its first MAC address.
 */
export interface ManagedHost extends Grant, HostMembers {
  readonly name: string;
  /** Made by the cluster. A host that is removed and added again gets a new one. */
  readonly id: string;
  /** The `instance-id` of cloud-init. */
  readonly instanceId: string;
  readonly identity?: HostIdentity;
  /** Present if a gateway has enrolled it. */
  readonly enrolled?: Enrolled;
  /** Only in the roster, and in lists with `conditions`. A host that is not enrolled has one only if a VM matches it. */
  readonly condition?: HostCondition;
  /** Its IP addresses: `10.0.0.5` in the default network, or `10.0.0.5@red` in the network `red`. */
  readonly addresses: readonly string[];
  /** Its MAC addresses, such as `52:54:00:00:00:13@red`, under which a gateway asks for it. Absent if it has none. */
  readonly macs?: readonly string[];
  /** The networks of its IP addresses, and those that a write has named. It is also in the networks of its `macs`. */
  readonly networks: readonly string[];
  /** Its profiles, of which later ones win. Absent if it has none. */
  readonly profiles?: readonly string[];
  /** Its own boot files. */
  readonly files: readonly BootFile[];
  /**
   * The boot files that it gets from profiles, each with the name of its profile. `meta-data` may have several, and is
   * merged with the host's own. Absent if there are none, and in lists of hosts.
   */
  readonly profileFiles?: { readonly [file in BootFile]?: readonly string[] };
  /** What guests would ignore or fail on in the boot files. Lists of hosts don't have it. */
  readonly warnings?: readonly string[];
  /** Like `warnings`, for the files that name none of its MAC addresses. */
  readonly macWarnings?: readonly string[];
  /** The IP addresses whose mapping or rules are not those of the first address. */
  readonly differs: Readonly<Record<string, Grant>>;
  /** Like `differs`, for its MAC addresses. Absent if none differs. */
  readonly macsDiffer?: Readonly<Record<string, Grant>>;
  /**
   * By network: the mapping and rules of a released address, if they differ from the host's. The host's next address in
   * that network gets no more access than the released one had.
   */
  readonly next?: Readonly<Record<string, Grant>>;
}

/** A change of a host. An omitted part stays. A given part is replaced whole, for all addresses. */
export interface HostPatch extends HostMemberChanges {
  /** Replaces the IP addresses. */
  readonly addresses?: readonly string[] | undefined;
  /** Replaces the MAC addresses. Needs feature level 6. */
  readonly macs?: readonly string[] | undefined;
  /** The networks in which a credential with the scope `addresses` may bind an address to the host. */
  readonly networks?: readonly string[] | undefined;
  /** Replaces the list of profiles. Needs feature level 7. */
  readonly profiles?: readonly string[] | undefined;
  /** Default for a new host: `{ node: '/nodes/NAME' }`. */
  readonly mapping?: Mapping | undefined;
  readonly rules?: Grant['rules'] | undefined;
  /** Replaces these items of the host's `next`. Needs feature level 4. */
  readonly next?: Readonly<Record<string, Grant>> | undefined;
  /** Replaces the host's data, at `/nodes/NAME`. */
  readonly data?: JsonValue | undefined;
  readonly cloudInit?: { readonly [file in BootFile]?: string | Uint8Array | undefined } | undefined;
  /** Null: the host gets no identity tokens. */
  readonly identity?: (Pick<HostIdentity, 'audiences'> & Partial<HostIdentity>) | null | undefined;
  /** Makes an enrolled host serve the VM with this UUID. Needs the scope `admin`, and feature level 8. */
  readonly reattach?: { readonly uuid: string; readonly proof?: string | undefined } | undefined;
  /** Takes the addresses from their owners. Without it, a taken address fails with status 409. */
  readonly takeOver?: boolean | undefined;
}

export interface HostSettings extends HostPatch {
  /** Empty for a host that has only MAC addresses. */
  readonly addresses: readonly string[];
}

export interface HostWriteResult extends WriteResult {
  /** Null if the credential may not read hosts. */
  readonly host: ManagedHost | null;
}

export interface HostListOptions extends PageOptions {
  /** Only hosts whose name starts with this. */
  readonly prefix?: string | undefined;
  /** Any part of the name, an address, or an enrolled VM's name, UUID or default host name, in any case. A node of release 0.3.0 ignores it. */
  readonly search?: string | undefined;
  readonly network?: string | undefined;
  /** Only hosts that have this profile. */
  readonly profile?: string | undefined;
  /** Only hosts of this tenant. A node of release 0.7.0 refuses it. */
  readonly tenant?: string | undefined;
  readonly address?: string | undefined;
  readonly id?: string | undefined;
  readonly instanceId?: string | undefined;
  /** Adds the `condition` of each host. A node of release 0.7.0 ignores it. */
  readonly conditions?: boolean | undefined;
}

export interface ClientListOptions extends PageOptions {
  /** Lists MAC addresses too. */
  readonly macs?: boolean | undefined;
}

/** An address that has a mapping or rules, and no host. */
export interface UnnamedClient extends Grant {
  readonly address: string;
}

/** What hosts and profiles have in common: boot files, and a branch of the data. */
export class ManagedFileOwners<
  Item,
  Settings,
  Options extends PageOptions = PageOptions,
> extends ManagedRecords<Item, Settings, Options> {
  /** With `data`, deletes `/nodes/NAME` or `/profiles/NAME` too. Succeeds if there is nothing to delete. */
  override async delete(
    name: string,
    { data, onlyIf, ...options }: TreeWriteOptions & { readonly data?: boolean | undefined } = {},
  ): Promise<WriteResult> {
    const target = this.target(name, { data: data ? 'true' : undefined });
    return this.calls.write({ method: 'DELETE', target, condition: onlyIf }, options);
  }

  /**
   * Reads a boot file of this host or profile as it was stored, never one that a host gets from a profile. With a
   * `sha256` from the history, it reads that earlier content. This gives `found: false` once the history has dropped
   * the content, and at a node up to release 0.4.0.
   */
  async file(
    name: string,
    file: BootFile,
    { consistency, sha256, ...options }: ManageReadOptions & { readonly sha256?: string | undefined } = {},
  ): Promise<RecordState<Uint8Array>> {
    const content = sha256 === undefined ? '' : `/sha256/${segmentOf(sha256)}`;
    const target = this.target(name, { consistency }, `files/${segmentOf(file)}${content}`);
    const { document, version } = await this.calls.read(target, { ...options, isBinary: true });
    if (document === null) return { found: false, version };
    return {
      found: true,
      value: expectDocument(document, (bytes) => bytes instanceof Uint8Array, 'a file'),
      version,
    };
  }
}

const ORPHANS_TIMEOUT_MS = 60_000;
/** A node may wait 30 seconds for its gateways. */
const ORPHANS_ATTEMPT_MS = 45_000;

function isOrphanList(document: unknown): document is OrphanList {
  return isRecord(document) && isList(document.hosts, isRecord);
}

/** The hosts, in byte order of their names: `manage.hosts`. */
export class ManagedHosts extends ManagedFileOwners<ManagedHost, HostSettings, HostListOptions> {
  constructor(calls: ManageCalls) {
    super(calls, {
      name: 'hosts',
      isItem: isHost,
      filtersOf: ({ prefix, search, network, profile, tenant, address, id, instanceId, conditions }) => ({
        conditions: conditions ? 'true' : undefined,
        profile,
        tenant,
        prefix,
        search,
        network,
        address,
        id,
        instance_id: instanceId,
      }),
    });
  }

  /** Creates a host, or changes the given parts of one, in one write. */
  override put(
    name: string,
    settings: HostSettings,
    options: TreeWriteOptions = {},
  ): Promise<HostWriteResult> {
    return this.#write('PUT', name, settings, options);
  }

  /** Changes the given parts of a host. Fails with `notFound` if it is missing. */
  patch(name: string, patch: HostPatch, options: TreeWriteOptions = {}): Promise<HostWriteResult> {
    return this.#write('PATCH', name, patch, options);
  }

  /** Gives a host one more IP or MAC address, with the host's mapping, rules and boot files. */
  async bind(
    name: string,
    address: string,
    { takeOver, onlyIf, ...options }: TreeWriteOptions & Pick<HostPatch, 'takeOver'> = {},
  ): Promise<WriteResult> {
    const target = this.target(
      name,
      { take_over: takeOver ? 'true' : undefined },
      `addresses/${segmentOf(address)}`,
    );
    return this.calls.write({ method: 'PUT', target, condition: onlyIf }, options);
  }

  /** Has no effect unless this host has the address. The host stays, even without addresses. */
  async release(
    name: string,
    address: string,
    { onlyIf, ...options }: TreeWriteOptions = {},
  ): Promise<WriteResult> {
    const target = this.target(name, {}, `addresses/${segmentOf(address)}`);
    return this.calls.write({ method: 'DELETE', target, condition: onlyIf }, options);
  }

  /**
   * Lists the enrolled hosts whose VM no hypervisor has any more, running or stopped. It asks each gateway of their
   * networks, and fails with status 409 unless all send a complete list. Make a removal conditional on `version`.
   * Needs feature level 7.
   */
  async orphans({
    network,
    timeoutMs = ORPHANS_TIMEOUT_MS,
    ...options
  }: CallOptions & { readonly network?: string | undefined } = {}): Promise<
    OrphanList & { readonly version: number }
  > {
    const target = targetOf('/v1/orphans', '/', { network });
    const { document, version } = await this.calls
      .read(target, { ...options, timeoutMs, attemptTimeoutMs: ORPHANS_ATTEMPT_MS })
      .catch((error: unknown) => {
        if (!(error instanceof MetadError && isMissingRoute(error))) throw error;
        throw new MetadError('notFound', 'this node has no /v1/orphans; upgrade it', { status: 404 });
      });
    return { ...expectDocument(document, isOrphanList, 'a list of hosts'), version };
  }

  /** Enrolls the running VM that has this NIC, as its first request for boot files would. Fails with status 409 if it can't. */
  async enroll(nic: string, options: WriteOptions = {}): Promise<WriteResult> {
    return this.calls.write(
      { method: 'PUT', target: targetOf('/v1/enrollments', `/${segmentOf(nic)}`, {}) },
      options,
    );
  }

  async #write(
    method: 'PUT' | 'PATCH',
    name: string,
    patch: HostPatch,
    { onlyIf, ...options }: TreeWriteOptions,
  ): Promise<HostWriteResult> {
    const body: HostBody = { ...patch, cloudInit: patch.cloudInit && encodeFiles(patch.cloudInit) };
    const request = { method, target: this.target(name), body, condition: onlyIf };
    const { document, ...result } = await this.calls.make(request, options);
    return { ...result, host: isHost(document) ? document : null };
  }
}

/** A binary boot file in a request body. */
export interface EncodedFile {
  readonly base64: string;
}

/** A `HostPatch` as a request body. */
export interface HostBody extends Omit<HostPatch, 'cloudInit'> {
  readonly cloudInit?: { readonly [file in BootFile]?: string | EncodedFile | undefined } | undefined;
}

export function encodeFiles(files: NonNullable<HostPatch['cloudInit']>): HostBody['cloudInit'] {
  return Object.fromEntries(
    Object.entries(files).map(([name, content]) => [
      name,
      content instanceof Uint8Array ? { base64: toBase64(content) } : content,
    ]),
  );
}

export function isHost(host: unknown): host is ManagedHost {
  return (
    isGrant(host) &&
    [host.name, host.id, host.instanceId].every(isString) &&
    [host.addresses, host.macs ?? [], host.networks, host.profiles ?? [], host.files].every((list) =>
      isList(list, isString),
    ) &&
    (host.identity === undefined || isIdentity(host.identity)) &&
    [host.differs, host.macsDiffer ?? {}].every(
      (grants) => isRecord(grants) && Object.values(grants).every(isGrant),
    )
  );
}

function isIdentity(identity: unknown): identity is HostIdentity {
  return isRecord(identity) && isList(identity.audiences, isString) && isRecord(identity.claims);
}

export function isUnnamedClient(client: unknown): client is UnnamedClient {
  return isGrant(client) && typeof client.address === 'string';
}
