import type { ContentCommand } from '@metad/kv-store';
import { profilePathOf } from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import type { ManagedProfile, ProfileBody } from '../../client/vm/managed-profiles.ts';
import { badRequest, type Checked, detailed, ok, type Problem, refuse } from '../../core/http/problem.ts';
import { dataTree } from '../../core/manage/commands/data-tree.ts';
import { type LeafLimits, writeTree } from '../../core/manage/commands/tree-commands.ts';
import type { WriteSize } from '../../core/manage/commands/write-size.ts';
import type { Untyped, WideShapeOf } from '../../core/routing/client-types.ts';
import { checkDocument } from '../../core/routing/invalid.ts';
import type { JsonValue } from '../../core/routing/json-body.ts';
import type { Steps } from '../../core/steps.ts';
import { readMetaData } from '../boot-files/files/meta-data.ts';
import { CLOUD_INIT, HOST_INPUT, readBoot } from '../hosts/routes/host-commands.ts';
import { PROFILE } from '../networks/networks.ts';
import { MEMBER_SCHEMAS } from '../records/member-schemas.ts';
import { findOtherName } from '../records/record-requests.ts';

// Checks the body of `PUT /v1/profiles/NAME`, and converts it to commands. Batches use this too.

/** The body as the OpenAPI document describes it. */
export const PROFILE_INPUT = z
  .strictObject({
    cloudInit: HOST_INPUT.shape.cloudInit,
    data: z.unknown().optional().describe("Replaces the profile's data at /profiles/NAME"),
    tenant: z
      .string()
      .optional()
      .describe(
        "The profile's owner; empty for none. A host of another tenant gets the profile only in a batch with `expose`",
      ),
    merge: z
      .boolean()
      .optional()
      .describe(
        'Whether the profile\'s user-data and vendor-data are merged with those of a host\'s earlier profiles, instead of replacing them. Needs the scope "admin"',
      ),
    takeData: HOST_INPUT.shape.takeData,
  } satisfies WideShapeOf<Untyped<ProfileBody, 'cloudInit'>>)
  .meta({ id: 'ProfileInput' });

/** A profile that was read can be written back: the fields that only the server sets are ignored. */
const BODY = z.strictObject({
  cloudInit: CLOUD_INIT,
  data: z.custom<JsonValue>().optional(),
  tenant: MEMBER_SCHEMAS.text.optional(),
  merge: z.boolean().optional(),
  takeData: z.boolean().optional(),
  name: z.string().optional(),
  hosts: z.int().optional(),
  warnings: z.custom(Array.isArray).optional(),
  files: z.custom(Array.isArray, 'send boot files as "cloudInit"').optional(),
} satisfies Record<keyof ProfileBody | keyof ManagedProfile, z.ZodType>);

/** With one of these keys in a shared `meta-data`, all guests would be the same machine. */
const KEYS_OF_ONE_HOST = ['instance-id', 'local-hostname', 'hostname'];

export function* putProfile(
  name: string,
  document: JsonValue,
  limits: LeafLimits,
  size: WriteSize,
): Steps<Checked<ContentCommand[]>> {
  const [wrong] = PROFILE.safeParse(name).error?.issues ?? [];
  if (wrong !== undefined) return refuse(badRequest(`${JSON.stringify(name)}: ${wrong.message}`));
  const body = checkDocument(document, BODY);
  if (body.type === 'problem') return body;
  const { cloudInit, data, tenant, merge, takeData } = body.value;
  const boot = yield* readBoot({ cloudInit, instanceId: undefined }, limits);
  if (boot.type === 'problem') return boot;
  const { files } = boot.value;
  const [, metaData] = files?.find(([file]) => file === 'meta-data') ?? [];
  const problem = findOtherName('name', body.value.name, name) ?? findKeyOfOneHost(metaData ?? '');
  if (problem !== null) return refuse(problem);
  const profile: ContentCommand = {
    type: 'putProfile',
    name,
    files,
    tenant,
    ...(merge !== undefined && { merge }),
    ...(takeData && { takesData: true }),
  };
  if (data === undefined) return ok([profile]);
  const written = { path: profilePathOf(name), document: data ?? {} };
  const replaced = yield* writeTree(dataTree(limits), 'replace', written, size);
  return replaced.type === 'ok' ? ok([profile, ...replaced.value]) : replaced;
}

function findKeyOfOneHost(base64: string): Problem | null {
  const read = readMetaData(Buffer.from(base64, 'base64'));
  const key = read.type === 'ok' ? KEYS_OF_ONE_HOST.find((one) => read.value.fields.has(one)) : undefined;
  if (key === undefined) return null;
  const message = `meta-data of a profile can't have ${key}, because each host has its own; remove that line`;
  return detailed(badRequest(message), { file: 'meta-data' });
}
