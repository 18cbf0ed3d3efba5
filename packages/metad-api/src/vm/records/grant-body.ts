import type { AccessRule, Leaf } from '@metad/kv-store';
import { z } from 'zod';
import type { Grant } from '../../client/managed-records.ts';
import { type Checked, invalidJson, ok, refuse } from '../../core/http/problem.ts';
import { MAPPING, mappingLeaves } from '../../core/manage/commands/mapping-tree.ts';
import { RULE, readRules } from '../../core/manage/commands/rule-commands.ts';
import type { LeafLimits } from '../../core/manage/commands/tree-commands.ts';
import type { WriteSize } from '../../core/manage/commands/write-size.ts';
import type { WideShapeOf } from '../../core/routing/client-types.ts';
import { isJsonObject, type JsonValue } from '../../core/routing/json-body.ts';
import type { Steps } from '../../core/steps.ts';
import { SELF } from '../../core/view/mapping.ts';

/** Describes a grant, the mapping and the rules of a host or a range, in the OpenAPI document. */
export const GRANT = {
  mapping: MAPPING,
  rules: z
    .array(RULE)
    .nullable()
    .describe('The access rules. If null, the client may read all paths that its mapping points to'),
} satisfies WideShapeOf<Grant>;

/** `GRANT` as a component of the OpenAPI document, which other schemas refer to by name. */
export const NAMED_GRANT = z.object(GRANT).meta({ id: 'Grant' });

/**
 * Describes the field `next` of a host: for each network, the grant that limits what the host's next address in that
 * network may read.
 */
export const NEXT_GRANTS = z
  .record(z.string(), NAMED_GRANT)
  .describe(
    'For each network, a limit on what the next address of the host in that network may read. It is present if the host has released an address whose mapping and rules differed from those of the host, and contains the mapping and rules of that address',
  );

/** Reads a document like that of `/v1/mapping/ADDRESS`. The paths are relative to `/self`. */
export function* readGrantMapping(
  document: JsonValue,
  limits: LeafLimits,
  size: WriteSize,
): Steps<Checked<Leaf[]>> {
  if (!isJsonObject(document))
    return refuse(invalidJson('"mapping": expected an object such as {"node": "/nodes/web-1"}'));
  const leaves = yield* mappingLeaves({ path: SELF, document, network: null }, limits, size);
  if (leaves.type === 'problem') return leaves;
  return ok(leaves.value.map(([path, value]): Leaf => [path.slice(SELF.length), value]));
}

/** Reads one list of rules, like those of `/v1/rule`, or null. */
export function* readGrantRules(
  document: JsonValue,
  limits: LeafLimits,
  size: WriteSize,
): Steps<Checked<AccessRule[] | null>> {
  return document === null ? ok(null) : yield* readRules(null, document, limits, size.steps);
}
