import type { ContentCommand } from '@metad/kv-store';
import { isMacClient } from '@metad/kv-store/internal';
import { dataPathOf, MAX_HOST_ADDRESSES, type PutHost } from '@metad/kv-store/internal/vm';
import { BOOT_FILES, HOST_NAME, MAX_HOST_PROFILES } from '@metad/kv-store/internal/vm/host-model';
import { z } from 'zod';
import type { Grant } from '../../../client/managed-records.ts';
import { type HostMemberChanges, mapMembers } from '../../../client/vm/host-members.ts';
import type { EncodedFile, HostBody, HostIdentity, ManagedHost } from '../../../client/vm/managed-hosts.ts';
import { canonicalClient, EXPECTED_NETWORK, NETWORK_NAME } from '../../../core/http/client-name.ts';
import {
  badRequest,
  type Checked,
  detailed,
  ok,
  type Problem,
  refuse,
  tooLarge,
} from '../../../core/http/problem.ts';
import { dataTree } from '../../../core/manage/commands/data-tree.ts';
import { readClient } from '../../../core/manage/commands/named-network.ts';
import { type LeafLimits, writeTree } from '../../../core/manage/commands/tree-commands.ts';
import type { WriteSize } from '../../../core/manage/commands/write-size.ts';
import type { NoExtras, Untyped, WideShapeOf } from '../../../core/routing/client-types.ts';
import { checkDocument } from '../../../core/routing/invalid.ts';
import { isJsonObject, type JsonValue } from '../../../core/routing/json-body.ts';
import type { ShapeOf } from '../../../core/routing/schemas.ts';
import type { Steps } from '../../../core/steps.ts';
import { readMetaData } from '../../boot-files/files/meta-data.ts';
import { HOST_IDENTITY, IDENTITY_SHAPE, storedIdentity } from '../../identity/host-identity.ts';
import { PROFILE } from '../../networks/networks.ts';
import { PROOF, UUID } from '../../records/gateway-protocol.ts';
import { GRANT, NEXT_GRANTS, readGrantMapping, readGrantRules } from '../../records/grant-body.ts';
import { describedMembers, MEMBER_SCHEMAS } from '../../records/member-schemas.ts';
import { findOtherName } from '../../records/record-requests.ts';

// Checks the body of `PUT` and `PATCH /v1/hosts/NAME`, and converts it to commands. Batches use this too.

/** A field that zod lets pass, because `putHost` checks it in steps. */
const JSON_PART = z.custom<JsonValue>().optional();

/**
 * A list with a maximum length. A longer one is cut before its items are checked, because zod would describe each wrong
 * item.
 */
function listOf<Item extends z.ZodType>(item: Item, what: string, most = MAX_HOST_ADDRESSES) {
  const expected = `expected a list of at most ${most} ${what}`;
  const cut = (list: unknown) => (Array.isArray(list) ? list.slice(0, most + 1) : list);
  return z.preprocess(cut, z.array(item, expected).max(most, expected));
}

const FILE = z.union(
  [z.string(), z.strictObject({ base64: z.string() } satisfies ShapeOf<EncodedFile>)],
  'expected a string, or {"base64": "…"}',
);

export const CLOUD_INIT = z.partialRecord(z.enum(BOOT_FILES), FILE).optional();

HOST_IDENTITY.shape satisfies ShapeOf<HostIdentity> & NoExtras<typeof HOST_IDENTITY, HostIdentity>;

const HOST_BODY = z.strictObject({
  addresses: listOf(z.string(), 'addresses').describe(
    'IP addresses, each as ADDRESS or ADDRESS@NETWORK. Required in a PUT, unless the body has "macs"',
  ),
  macs: listOf(z.string(), 'MAC addresses').optional().describe('MAC addresses, each as MAC or MAC@NETWORK'),
  networks: listOf(z.string().regex(NETWORK_NAME, EXPECTED_NETWORK), 'networks')
    .optional()
    .describe(
      'Additional networks in which a credential with the scope "addresses" may add an address to the host',
    ),
  mapping: JSON_PART,
  rules: JSON_PART,
  next: z
    .record(
      z.string().regex(NETWORK_NAME, EXPECTED_NETWORK),
      z.strictObject({
        mapping: JSON_PART.nonoptional(),
        rules: JSON_PART.nonoptional(),
      } satisfies WideShapeOf<Untyped<Grant, keyof Grant>>),
    )
    .refine(
      (next) => Object.keys(next).length <= MAX_HOST_ADDRESSES,
      `expected at most ${MAX_HOST_ADDRESSES} networks`,
    )
    .optional(),
  data: JSON_PART,
  cloudInit: CLOUD_INIT,
  profiles: listOf(PROFILE, 'profiles', MAX_HOST_PROFILES)
    .refine((names) => new Set(names).size === names.length, 'a profile occurs twice')
    .optional()
    .describe("Replaces the host's list of profiles. Later profiles override earlier ones"),
  ...(mapMembers(({ type }) => MEMBER_SCHEMAS[type].optional()) as ShapeOf<HostMemberChanges>),
  identity: HOST_IDENTITY.nullish(),
  reattach: z
    .strictObject({
      uuid: z.string().regex(UUID, 'expected a UUID in lower case'),
      proof: z
        .string()
        .regex(PROOF, "expected a VM fingerprint, as shown in the host's condition.vm.proof")
        .optional(),
    })
    .optional()
    .describe('Attaches an enrolled host record to the VM with this UUID. Needs the scope "admin"'),
  takeOver: z.boolean().optional().describe('Reassign the addresses to this host if they are already in use'),
  takeData: z
    .boolean()
    .optional()
    .describe("Let the tenant change, or keep the data of another tenant's removed record of this name"),
} satisfies WideShapeOf<Untyped<HostBody, 'mapping' | 'rules' | 'next' | 'data'>>);

/** The body as the OpenAPI document describes it. `PUT_BODY` and `PATCH_BODY` check the requests. */
export const HOST_INPUT = HOST_BODY.extend({
  mapping: GRANT.mapping.optional(),
  rules: GRANT.rules.optional(),
  next: NEXT_GRANTS.optional(),
  data: z.unknown().optional().describe("Replaces the host's data at /nodes/NAME"),
  cloudInit: z
    .record(z.string(), z.unknown())
    .optional()
    .describe(`Replaces the boot files ${BOOT_FILES.join(', ')}. Each is a string, or {"base64": "…"}`),
  ...describedMembers<HostMemberChanges>('request'),
  identity: IDENTITY_SHAPE.partial({ claims: true })
    .nullish()
    .describe(
      'Lets the guest request identity tokens; null turns this off. Only an admin may change a host that has this setting',
    ),
});
HOST_INPUT.shape satisfies WideShapeOf<Untyped<HostBody, 'cloudInit'>> &
  NoExtras<typeof HOST_INPUT, HostBody>;

const NO_DIFFERENCES = z
  .strictObject(
    {},
    'the addresses of this host differ in their mappings or rules; omit this field to give all addresses the same mapping and rules',
  )
  .optional();

/** A host that was read can be written back: the fields that only the server sets are ignored. */
const PUT_BODY = HOST_BODY.extend({
  name: z.string().optional(),
  id: z.string().optional(),
  warnings: z.custom(Array.isArray).optional(),
  macWarnings: z.custom(Array.isArray).optional(),
  files: z.custom(Array.isArray, 'send boot files as "cloudInit"').optional(),
  profileFiles: z.custom().optional(),
  enrolled: z.custom().optional(),
  condition: z.custom().optional(),
  differs: NO_DIFFERENCES,
  macsDiffer: NO_DIFFERENCES,
} satisfies Record<Exclude<keyof ManagedHost, keyof HostBody>, z.ZodType>);
const PATCH_BODY = PUT_BODY.partial({ addresses: true });

/**
 * Converts the body of a host to commands. With `creates` (PUT), a missing host is registered, so its name must be
 * valid. PATCH only changes a host that exists. That host may have any name, because a mapping of the key `node` to
 * `/nodes/NAME` creates the host NAME without this check.
 */
export function* putHost(
  {
    name,
    document,
    creates,
  }: { readonly name: string; readonly document: JsonValue; readonly creates: boolean },
  limits: LeafLimits,
  size: WriteSize,
): Steps<Checked<ContentCommand[]>> {
  if (creates && (!HOST_NAME.test(name) || canonicalClient(name) !== null)) {
    const expected = 'up to 253 letters, digits, ".", "_" and "-", and the name must not be an address';
    return refuse(badRequest(`${JSON.stringify(name)} is not a host name; expected ${expected}`));
  }
  const checked = checkDocument(
    document,
    creates && !(isJsonObject(document) && 'macs' in document) ? PUT_BODY : PATCH_BODY,
  );
  if (checked.type === 'problem') return checked;
  const body = checked.value;
  const nameMismatch = findOtherName('name', body.name, name);
  if (nameMismatch !== null) return refuse(nameMismatch);
  const addresses = readAddresses('addresses', body.addresses);
  if (addresses.type === 'problem') return addresses;
  const macs = readAddresses('macs', body.macs);
  if (macs.type === 'problem') return macs;
  if (size.steps.shouldYieldAfter(4 + (addresses.value?.length ?? 0) + (macs.value?.length ?? 0))) yield;
  const mapping =
    body.mapping === undefined ? ok(undefined) : yield* readGrantMapping(body.mapping, limits, size);
  if (mapping.type === 'problem') return mapping;
  const rules = body.rules === undefined ? ok(undefined) : yield* readGrantRules(body.rules, limits, size);
  if (rules.type === 'problem') return rules;
  const boot = yield* readBoot(body, limits);
  if (boot.type === 'problem') return boot;
  const host: PutHost = {
    type: 'putHost',
    name,
    creates,
    takesOver: body.takeOver ?? false,
    addresses: addresses.value,
    ...(macs.value && { macs: macs.value }),
    networks: body.networks && [...new Set(body.networks)],
    mapping: mapping.value,
    rules: rules.value,
    tenant: body.tenant,
    session: body.session,
    identity: body.identity && storedIdentity(body.identity),
    ...(body.profiles && { profiles: body.profiles }),
    ...(body.merge !== undefined && { merge: body.merge }),
    ...(body.takeData && { takesData: true }),
    ...boot.value,
  };
  const next = yield* readNext(name, body.next ?? {}, limits, size);
  if (next.type === 'problem') return next;
  const commands = [host, ...next.value];
  if (body.reattach)
    commands.push({ type: 'reattachHost', name, uuid: body.reattach.uuid, proof: body.reattach.proof ?? '' });
  if (body.data === undefined) return ok(commands);
  const written = { path: dataPathOf(name), document: body.data ?? {} };
  const data = yield* writeTree(dataTree(limits), 'replace', written, size);
  return data.type === 'ok' ? ok([...commands, ...data.value]) : data;
}

/** Converts the field `next`: the grant of the host's next address in each network. */
function* readNext(
  name: string,
  grants: NonNullable<z.output<typeof HOST_BODY>['next']>,
  limits: LeafLimits,
  size: WriteSize,
): Steps<Checked<ContentCommand[]>> {
  const commands: ContentCommand[] = [];
  for (const [network, sent] of Object.entries(grants)) {
    const mapping = yield* readGrantMapping(sent.mapping, limits, size);
    if (mapping.type === 'problem') return mapping;
    const rules = yield* readGrantRules(sent.rules, limits, size);
    if (rules.type === 'problem') return rules;
    commands.push({
      type: 'setNextGrant',
      name,
      network,
      grant: { mapping: mapping.value, rules: rules.value },
    });
  }
  return ok(commands);
}

function readAddresses(
  member: 'addresses' | 'macs',
  texts: readonly string[] | undefined,
): Checked<string[] | undefined> {
  if (texts === undefined) return ok(undefined);
  const clients = new Set<string>();
  for (const text of texts) {
    const client = readClient(text);
    const isMac = client.type === 'ok' && isMacClient(client.value);
    if (member === 'macs' && !isMac)
      return refuse(
        badRequest(
          `macs: ${JSON.stringify(text.slice(0, 200))} is not a MAC address; expected one such as 52:54:00:00:00:13 or 52:54:00:00:00:13@red`,
        ),
      );
    if (client.type === 'problem') return client;
    if (member === 'addresses' && isMac)
      return refuse(badRequest(`addresses: ${client.value} is a MAC address; list it in "macs"`));
    if (clients.has(client.value)) return refuse(badRequest(`the address ${client.value} occurs twice`));
    clients.add(client.value);
  }
  return ok([...clients]);
}

/** Checks the boot files and encodes them in base64. The instance id comes from the body or from the file `meta-data`. */
export function* readBoot(
  { cloudInit, instanceId: given }: Pick<z.output<typeof HOST_BODY>, 'cloudInit' | 'instanceId'>,
  { maxValueBytes }: LeafLimits,
): Steps<Checked<Pick<PutHost, 'files' | 'instanceId'>>> {
  if (cloudInit === undefined) return ok({ instanceId: given });
  const files: [string, string][] = [];
  let instanceId = given;
  for (const [name, file] of Object.entries(cloudInit)) {
    const refuseFile = (problem: Problem) => refuse(detailed(problem, { file: name }));
    const bytes = typeof file === 'string' ? Buffer.from(file) : Buffer.from(file.base64, 'base64');
    if (bytes.length > maxValueBytes)
      return refuseFile(tooLarge(`${name} is larger than ${maxValueBytes} bytes`));
    const base64 = bytes.toString('base64');
    // Node.js skips invalid characters when it decodes base64, so encode the bytes again and compare.
    if (typeof file !== 'string' && file.base64.replace(/[\r\n]+/g, '') !== base64)
      return refuseFile(badRequest(`${name}: expected standard base64, with padding`));
    files.push([name, base64]);
    const found = name === 'meta-data' ? instanceIdIn(bytes, given) : ok(instanceId);
    if (found.type === 'problem') return refuseFile(found.problem);
    instanceId = found.value;
    yield;
  }
  return ok({ files, instanceId });
}

function instanceIdIn(metaData: Buffer, given: string | undefined): Checked<string | undefined> {
  const read = readMetaData(metaData);
  if (read.type === 'problem') return read;
  const { instanceId } = read.value;
  if (instanceId === null) return ok(given);
  if (!MEMBER_SCHEMAS.id.safeParse(instanceId).success)
    return refuse(badRequest('meta-data: expected an instance-id of 1 to 255 printable characters'));
  if ((given ?? instanceId) === instanceId) return ok(instanceId);
  return refuse(
    badRequest('meta-data has an instance-id that differs from "instanceId"; specify only one of them'),
  );
}

/** Returns the command that binds an address to a host, or that releases it if `bind` is null. */
export function addressCommand(
  name: string,
  text: string,
  bind: { readonly takesOver: boolean; readonly addsNetwork: boolean } | null,
): Checked<ContentCommand[]> {
  const client = readClient(text);
  if (client.type === 'problem') return client;
  const address = client.value;
  return ok([
    bind === null
      ? { type: 'releaseAddress', name, address }
      : { type: 'bindAddress', name, address, ...bind },
  ]);
}
