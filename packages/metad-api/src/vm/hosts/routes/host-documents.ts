import type { Version } from '@metad/kv-store';
import { type Grant, isMacClient, type StateView } from '@metad/kv-store/internal';
import { NO_GRANT } from '@metad/kv-store/internal/portable';
import {
  addressMembers,
  type BootFileRow,
  firstGrantOf,
  type HostRecord,
  mapsSeed,
  ownNetworksOf,
  type PutHost,
  type SessionMode,
} from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import { CONDITION_CODES, DRIVE_STATES, type HostCondition } from '../../../client/vm/delivery-vms.ts';
import type { HostMembers } from '../../../client/vm/host-members.ts';
import type { Enrolled, HostIdentity, ManagedHost, UnnamedClient } from '../../../client/vm/managed-hosts.ts';
import { type Checked, ok, refuse, tooLarge } from '../../../core/http/problem.ts';
import { type Document, documentOf, record } from '../../../core/render/document.ts';
import type { NoExtras, WideShapeOf } from '../../../core/routing/client-types.ts';
import type { ShapeOf } from '../../../core/routing/schemas.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../../core/steps.ts';
import { LeafReader } from '../../../core/view/leaf-reader.ts';
import { profileFilesOf } from '../../boot-files/boot-files.ts';
import { conditionOf } from '../../gateways/status/conditions.ts';
import type { VmLookup } from '../../gateways/status/vm-index.ts';
import { IDENTITY_SHAPE, identityDocument } from '../../identity/host-identity.ts';
import { GRANT, NAMED_GRANT, NEXT_GRANTS } from '../../records/grant-body.ts';
import { grantDocument, nextDocument } from '../../records/grant-document.ts';
import { noSuchHost } from '../../records/host-conflicts.ts';
import { describedMembers, FILE_NAMES } from '../../records/member-schemas.ts';

// Builds the documents of hosts, and of addresses without a host, for responses. A host's document shows the grant of
// its first address, and under `differs` the grants that are not equal to it. A host without addresses shows its parked
// grant, which it keeps for its next address. MAC addresses are listed separately, in `macs` and `macsDiffer`.

IDENTITY_SHAPE.shape satisfies ShapeOf<HostIdentity> & NoExtras<typeof IDENTITY_SHAPE, HostIdentity>;

export const ENROLLED = z
  .object({
    network: z.string(),
    uuid: z
      .string()
      .describe(
        "For requests that come through a gateway, only the VM with this UUID gets the host's metadata",
      ),
    vm: z
      .string()
      .describe(
        "The VM's name when it was enrolled. The VM's owner chose the name, and it need not be unique",
      ),
    proof: z
      .string()
      .optional()
      .describe(
        "The VM's fingerprint: an id from the hypervisor that stays the same when the VM's NICs or UUID change",
      ),
    fqdn: z.boolean().optional().describe('True if the guest gets `vm` as its FQDN'),
  } satisfies ShapeOf<Enrolled>)
  .meta({ id: 'Enrolled' });

export const CONDITION = z
  .object({
    code: z.enum(CONDITION_CODES),
    message: z.string(),
    remedy: z.string().nullable(),
    command: z
      .string()
      .nullable()
      .describe('The command that `remedy` suggests, if it is safe to run unchanged'),
    vm: z
      .object({
        gateway: z.string(),
        name: z.string().describe("The VM's current name, which can be any text"),
        uuid: z.string(),
        proof: z.string(),
        nics: z.array(z.string()),
        own: z
          .boolean()
          .describe("False if this could be another VM that has copied the host's MAC address or UUID"),
        drive: z
          .enum(DRIVE_STATES)
          .optional()
          .describe(
            "The state of the VM's cloud-init drive. Absent if the VM has no such drive, or is stopped",
          ),
      })
      .nullable(),
  } satisfies ShapeOf<HostCondition>)
  .meta({ id: 'HostCondition' });

export const HOST = z
  .object({
    name: z.string(),
    id: z
      .string()
      .describe(
        'The unique id of this host record. It is never reused, not even for a new host with the same name',
      ),
    ...describedMembers<HostMembers>('response'),
    instanceId: z.string(),
    identity: IDENTITY_SHAPE.optional(),
    enrolled: ENROLLED.optional(),
    condition: CONDITION.optional(),
    addresses: z.array(z.string()).describe("The host's IP addresses"),
    macs: z.array(z.string()).optional().describe("The host's MAC addresses, if it has any"),
    networks: z
      .array(z.string())
      .describe("The networks of the host's IP addresses, and the networks that were added explicitly"),
    ...GRANT,
    next: NEXT_GRANTS.optional(),
    profiles: z
      .array(z.string())
      .optional()
      .describe("The host's profiles. Later profiles override earlier ones"),
    profileFiles: z
      .record(z.string(), z.array(z.string()))
      .optional()
      .describe(
        'The boot files that the host inherits, each with the profiles that provide it. Omitted in lists of hosts',
      ),
    files: FILE_NAMES.describe("The names of the host's own boot files"),
    warnings: z
      .array(z.string())
      .optional()
      .describe(
        "Warnings about the host's boot files. Omitted in lists of hosts, and if the caller may not read the files",
      ),
    macWarnings: z
      .array(z.string())
      .optional()
      .describe("Warnings about network configuration files that contain none of the host's MAC addresses"),
    differs: z
      .record(z.string(), NAMED_GRANT)
      .describe("The IP addresses whose mapping or rules differ from those of the host's first address"),
    macsDiffer: z
      .record(z.string(), NAMED_GRANT)
      .optional()
      .describe(
        "The MAC addresses whose mapping or rules differ from those of the host's first address, if there are any",
      ),
  } satisfies WideShapeOf<ManagedHost>)
  .meta({ id: 'Host' });

/** An address that has a mapping or rules, but no host. */
export const CLIENT = z
  .object({ address: z.string(), ...GRANT } satisfies WideShapeOf<UnnamedClient>)
  .meta({ id: 'UnnamedClient' });

/** A page ends after the item with which it exceeds this length. */
const PAGE_CHARACTERS = 512 * 1024;
const LIMITS = { maxLeaves: 500_000, maxBytes: 16 * 1024 * 1024 };

/** Reads the hosts or clients of one response, in steps. It counts their size against the limits of the response. */
export class HostReader {
  readonly #view: StateView;
  readonly #vms: VmLookup | undefined;
  readonly #leaves: LeafReader;
  readonly #meter = new StepMeter();
  #characters = 0;

  /** With `vms`, the hosts have their conditions. */
  constructor(view: StateView, vms?: VmLookup) {
    this.#vms = vms;
    this.#view = view;
    this.#leaves = new LeafReader(view, LIMITS);
  }

  get isPageFull(): boolean {
    return this.#characters > PAGE_CHARACTERS;
  }

  /** Reads the document of a host. A caller that has already listed and checked the boot files passes them in `boot`. */
  *host(
    name: string,
    boot?: Pick<HostRows, 'files' | 'bootFiles' | 'warnings' | 'macWarnings'>,
  ): Steps<Checked<Document>> {
    const registry = this.#view.registry();
    const host = registry.host(name);
    if (host === undefined) return refuse(noSuchHost(name));
    let firstGrant = host.parked;
    let mapsCloudInit = false;
    const differs = new Map<string, Document>();
    for (const address of host.addresses) {
      const grant = yield* this.#grant(address);
      if (grant.type === 'problem') return grant;
      mapsCloudInit ||= mapsSeed(grant.value.mapping);
      if (firstGrant === null) firstGrant = grant.value;
      else if (JSON.stringify(firstGrant) !== JSON.stringify(grant.value))
        differs.set(address, record(grantDocument(grant.value)));
    }
    yield* this.#count(host.parked);
    for (const [, grant] of host.next ?? []) yield* this.#count(grant);
    const session = registry.session(name);
    const bootRows = boot ?? { files: registry.files(name), warnings: [] };
    // A branch that is mapped as `cloud-init` can supply the instance id. Without that key, skip the search for it.
    const instanceId = mapsCloudInit ? registry.instanceIdOf(host) : host.instanceId;
    const condition = this.#vms && conditionOf(this.#view, name, host, this.#vms);
    return ok(hostDocument(name, host, { instanceId, condition, session, firstGrant, differs, ...bootRows }));
  }

  *client(address: string): Steps<Checked<Document>> {
    const grant = yield* this.#grant(address);
    return grant.type === 'ok' ? ok(record({ address, ...grantDocument(grant.value) })) : grant;
  }

  *#grant(address: string): Steps<Checked<Grant>> {
    const mapping = yield* this.#leaves.read({ tree: 'mapping', path: `/${address}`, as: '', takes: null });
    const grant = { mapping, rules: this.#view.rules(address) ?? null };
    yield* this.#count(grant);
    if (!this.#leaves.isOverLimit && this.#characters <= LIMITS.maxBytes) return ok(grant);
    return refuse(
      tooLarge(
        `the mappings and rules in this response exceed ${LIMITS.maxBytes / 1024 / 1024} MiB once those of ${address} are included; read /v1/mapping and /v1/rule instead`,
      ),
    );
  }

  *#count(grant: Grant | null): Steps<void> {
    const { length } = JSON.stringify(grant);
    this.#characters += length;
    if (this.#meter.shouldYieldAfter(3 * QUERY_COST, length)) yield;
  }
}

/**
 * Returns the document of a host that this write has registered, and takes its mapping and rules from the command instead
 * of reading them back. Returns null if the command does not have them, if another version has created or changed the
 * record, or if the host has boot files or profiles, whose warnings need a full read.
 *
 * The other parts come from the state, not from the command. If this write changed nothing, `written` is the version of
 * an earlier write, which may have set parts that this command leaves out.
 */
export function newHostDocument(view: StateView, put: PutHost, written: Version): Document | null {
  if (put.mapping === undefined || put.rules === undefined) return null;
  const [{ name }, registry] = [put, view.registry()];
  const host = view.effects().registeredBy(name, written);
  if (host === null || host.profiles !== undefined || registry.files(name).length > 0) return null;
  return registeredDocument(put, host, registry.session(name));
}

/** Returns the document of a host without boot files or profiles, as it was when `put` created its record. */
export function registeredDocument(put: PutHost, host: HostRecord, session?: SessionMode): Document {
  return hostDocument(put.name, host, {
    instanceId: host.instanceId,
    session,
    firstGrant: firstGrantOf(put),
    differs: new Map(),
    files: [],
    warnings: [],
  });
}

/** The parts of a host's document that are not in its stored record. */
interface HostRows {
  readonly condition?: HostCondition | null | undefined;
  readonly instanceId: string;
  readonly session: SessionMode | undefined;
  /** The grant of the first address, or the parked grant of a host without addresses. */
  readonly firstGrant: Grant | null;
  readonly differs: Map<string, Document>;
  readonly files: readonly { readonly name: string }[];
  /** The files that the guest gets, including those of the host's profiles. `files` has only the host's own. */
  readonly bootFiles?: readonly BootFileRow[];
  readonly warnings: readonly string[];
  readonly macWarnings?: readonly string[];
}

function hostDocument(
  name: string,
  host: HostRecord,
  {
    instanceId,
    session,
    firstGrant,
    differs,
    files,
    bootFiles = [],
    warnings,
    macWarnings = [],
    condition,
  }: HostRows,
): Document {
  const { id, tenant, identity, addresses } = host;
  const macsDiffer = new Map([...differs].filter(([address]) => isMacClient(address)));
  return record({
    name,
    id,
    instanceId,
    ...(tenant !== '' && { tenant }),
    ...(session && { session }),
    ...(host.merge && { merge: true }),
    ...(identity && { identity: identityDocument(identity) }),
    ...(host.enrolled && { enrolled: record(host.enrolled) }),
    ...(condition && { condition: documentOf(condition) }),
    ...addressMembers(addresses),
    networks: ownNetworksOf(host),
    ...grantDocument(firstGrant ?? NO_GRANT),
    ...nextDocument(host, differs.size === 0 ? firstGrant : null),
    ...(host.profiles && { profiles: host.profiles }),
    files: files.map((file) => file.name),
    ...profileFilesOf(bootFiles),
    ...(warnings.length > 0 && { warnings }),
    ...(macWarnings.length > 0 && { macWarnings }),
    differs: new Map([...differs].filter(([address]) => !macsDiffer.has(address))),
    ...(macsDiffer.size > 0 && { macsDiffer }),
  });
}
