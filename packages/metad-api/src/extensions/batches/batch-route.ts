import { createRoute } from '@hono/zod-openapi';
import { type ContentCommand, type Precondition, version } from '@metad/kv-store';
import { isAtOrBelow, ROOT, segmentsOf } from '@metad/kv-store/internal';
import { z } from 'zod';
import type {
  Batch as BatchBody,
  BatchCondition,
  BatchOperation,
  BatchPatch,
} from '../../client/documents.ts';
import type { Identity } from '../../core/credentials/credential.ts';
import { atItem, badRequest, type Checked, ok, refuse } from '../../core/http/problem.ts';
import {
  findNameProblem,
  findPathProblem,
  findWrittenExcess,
  readPath,
  splitTarget,
} from '../../core/http/target.ts';
import type { ManageParts } from '../../core/manage/base/common.ts';
import { notAnAddress, readClient } from '../../core/manage/commands/named-network.ts';
import { deleteRules, setRules } from '../../core/manage/commands/rule-commands.ts';
import {
  deleteFromTree,
  type LeafLimits,
  type TreeKind,
  type TreeKinds,
  writeTree,
} from '../../core/manage/commands/tree-commands.ts';
import { WriteSize } from '../../core/manage/commands/write-size.ts';
import { WRITE_REQUEST, WRITE_RESPONSES, write } from '../../core/manage/write/write.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { Merged, Untyped, WideShapeOf } from '../../core/routing/client-types.ts';
import type { PortApp } from '../../core/routing/context.ts';
import { checkDocument, checkItem } from '../../core/routing/invalid.ts';
import type { JsonValue } from '../../core/routing/json-body.ts';
import { respond } from '../../core/routing/respond.ts';
import { jsonBody, jsonDescribedBy, needs, type ShapeOf } from '../../core/routing/schemas.ts';
import { inTurns } from '../../core/scheduler.ts';
import type { Steps } from '../../core/steps.ts';
import type { Previews } from '../history/preview.ts';
import { findSuspectCondition } from './suspect-conditions.ts';

interface Batch {
  readonly preconditions: readonly Precondition[];
  readonly operations: readonly ContentCommand[];
  /** For each operation, the index of the item in `do` that produced it. One item can produce several operations. */
  readonly items: readonly number[];
  readonly isLiteral: boolean;
  readonly exposes: boolean;
}

/** Converts the items of a batch that concern the records of features. Implemented by `vm/batches`. */
export interface BatchRecords {
  /** The targets of their operations are at or below these paths. */
  readonly tops: readonly string[];
  readOperation(item: OperationItem, path: string, context: BatchContext): Steps<Commands>;
  /** Returns the stored path that a condition is about. */
  locate(tree: Exclude<ConditionItem['tree'], 'data' | 'mapping' | 'rule'>, path: string): Checked<string>;
}

export interface BatchParts extends ManageParts {
  readonly batchRecords: BatchRecords;
  readonly previews: Previews;
}

/** The inputs for converting the items of one batch: the trees that it can write, and the limits of one write. */
export interface BatchContext extends LeafLimits {
  readonly treeKinds: TreeKinds;
  readonly size: WriteSize;
  readonly records: BatchRecords;
  readonly identity: Identity;
}

const MAX_ITEMS = 1000;
const RULES_TARGET = '/v1/rule';
export const ADDRESS_TARGET = /^\/v1\/hosts\/[^/]+\/addresses\/./;

/** JSON can contain half a surrogate pair, but the state stores only valid Unicode. It becomes U+FFFD, as in the data. */
const TEXT = z.string().overwrite((text) => text.toWellFormed());
/** A list of names. It is cut after its first wrong item, because zod would describe each wrong item. */
const NAMES = z
  .preprocess((list) => {
    const wrong = Array.isArray(list) ? list.findIndex((name) => typeof name !== 'string') : -1;
    return Array.isArray(list) && wrong >= 0 ? list.slice(0, wrong + 1) : list;
  }, z.array(TEXT))
  .optional();
/** An item of `if`. With `version`, the path must be unchanged since that version. */
const CONDITION = z
  .strictObject({
    tree: z.enum(['data', 'mapping', 'rule', 'host', 'range', 'profile', 'exposure']).default('data'),
    path: TEXT,
    version: z.int().positive().optional(),
    absent: z.literal(true).optional(),
    present: z.literal(true).optional(),
    equals: TEXT.optional(),
  } satisfies ShapeOf<Merged<BatchCondition>>)
  .refine((item) => countOf(item.version, item.absent, item.present, item.equals) === 1, {
    error: 'expected exactly one of "version", "absent", "present" and "equals"',
  })
  .meta({ id: 'Condition', description: 'Has exactly one of version, absent, present and equals' });
/**
 * An item of `do`. It stands for a single request: the field `put`, `post`, `patch` or `delete` has the target, such as
 * `/v1/data/a`, and `value` the body. `subs` and `hosts` are the query parameters of a DELETE.
 */
const OPERATION = z
  .strictObject({
    put: TEXT.optional(),
    post: TEXT.optional(),
    patch: TEXT.optional(),
    delete: TEXT.optional(),
    value: (z.unknown() as z.ZodType<JsonValue>).optional(),
    subs: NAMES,
    hosts: NAMES,
  } satisfies WideShapeOf<Merged<BatchOperation | BatchPatch>>)
  .refine((item) => countOf(item.put, item.post, item.patch, item.delete) === 1, {
    error: 'expected exactly one of "put", "post" and "delete", or "patch" for a host',
  })
  .refine(
    (item) =>
      (item.delete === undefined) === (item.value !== undefined) || ADDRESS_TARGET.test(item.put ?? ''),
    {
      error: '"put" and "post" need a "value", and "delete" must not have one',
    },
  )
  .meta({
    id: 'Operation',
    description: 'One write of a batch: put, post or patch with a value, or delete without a value',
  });
const batchOf = <Item extends z.ZodType, Other extends z.ZodType>(condition: Item, operation: Other) =>
  z.strictObject(
    {
      if: z.array(condition).max(MAX_ITEMS).default([]),
      do: z.array(operation).min(1).max(MAX_ITEMS),
      literal: z
        .boolean()
        .optional()
        .describe(
          'If true, the paths of conditions, rules and mapping targets are accepted even if they look misspelled or overridden',
        ),
      expose: z
        .boolean()
        .optional()
        .describe('If true, the batch may let a machine read a host or a profile of another tenant'),
    } satisfies WideShapeOf<Untyped<BatchBody, 'if' | 'do'>>,
    { error: ({ code }) => (code === 'invalid_type' ? 'expected an object with "do"' : undefined) },
  );
/** Checks only the two lists. Their items are checked one by one, in steps. */
const LISTS = batchOf(z.custom<JsonValue>(), z.custom<JsonValue>());

type ConditionItem = z.infer<typeof CONDITION>;
export type OperationItem = z.infer<typeof OPERATION>;

/** `/v1/batch`: applies several operations as one write, at one version. */
export function batchRoute(app: PortApp, treeKinds: TreeKinds, parts: BatchParts): void {
  const route = createRoute({
    method: 'post',
    path: '/v1/batch',
    operationId: 'batch',
    tags: ['batch'],
    summary:
      'Write data, mappings, rules, hosts, profiles and ranges together: all operations are applied, or none',
    ...needs(['write', 'rules', 'addresses'], { byPath: true }),
    request: { ...WRITE_REQUEST, body: jsonBody(jsonDescribedBy(batchOf(CONDITION, OPERATION))) },
    responses: WRITE_RESPONSES,
  });
  const preview = parts.previews.routeOf(route, { path: '/v1/batch-preview', operationId: 'previewBatch' });
  for (const one of [route, preview]) {
    addRoute(app, one, async (c) => {
      const context = {
        ...parts.settings,
        treeKinds,
        size: new WriteSize(parts.settings),
        records: parts.batchRecords,
        identity: c.var.identity,
      };
      const batch = await inTurns(readBatch(c.req.valid('json'), context));
      if (batch.type === 'problem') return respond(c, batch.problem);
      return write(c, { ...batch.value, listedAs: 'if', isPreview: one === preview }, parts);
    });
  }
}

/** Checks a batch and converts it to commands. A problem reports the position of its item. */
function* readBatch(document: JsonValue, context: BatchContext): Steps<Checked<Batch>> {
  const lists = checkDocument(document, LISTS);
  if (lists.type === 'problem') return lists;
  const preconditions: Precondition[] = [];
  for (const [i, sent] of lists.value.if.entries()) {
    const item = checkItem(sent, CONDITION, { list: 'if', index: i });
    if (item.type === 'problem') return item;
    const condition = readCondition(item.value, context);
    if (condition.type === 'problem') return refuse(atItem('if', i, condition.problem));
    preconditions.push(condition.value);
    if (context.size.steps.shouldYieldAfter(1, item.value.path.length)) yield;
  }
  const operations: ContentCommand[] = [];
  const items: number[] = [];
  for (const [i, sent] of lists.value.do.entries()) {
    const item = checkItem(sent, OPERATION, { list: 'do', index: i });
    if (item.type === 'problem') return item;
    const operation = yield* readOperation(item.value, context);
    if (operation.type === 'problem') return refuse(atItem('do', i, operation.problem));
    for (const command of [operation.value].flat()) {
      operations.push(command);
      items.push(i);
    }
  }
  const { literal: isLiteral = false, expose: exposes = false } = lists.value;
  const misspelled = isLiteral ? null : yield* findSuspectCondition(preconditions, operations);
  return misspelled === null
    ? ok({ preconditions, operations, items, isLiteral, exposes })
    : refuse(misspelled);
}

function readCondition(item: ConditionItem, context: BatchContext): Checked<Precondition> {
  const read = readPath(item.path, context);
  if (read.type === 'problem') return read;
  const stored = locate(item.tree, read.value, context);
  if (stored.type === 'problem') return stored;
  const tree = item.tree === 'rule' ? 'rules' : item.tree;
  const at = { tree, path: stored.value } as const;
  if (item.version !== undefined)
    return ok({ type: 'unchangedSince', ...at, version: version(item.version) });
  if (item.equals === undefined) return ok({ type: item.absent ? 'absent' : 'present', ...at });
  if (tree !== 'data' && tree !== 'mapping')
    return refuse(badRequest('"equals" is only allowed for data and mappings'));
  return ok({ type: 'equals', ...at, tree, value: item.equals });
}

/** Returns the stored path that a condition is about. */
function locate(
  tree: ConditionItem['tree'],
  path: string,
  { treeKinds, records }: BatchContext,
): Checked<string> {
  if (tree === 'data' || tree === 'mapping') {
    const stored = treeKinds[tree].locate(path);
    return stored === null ? refuse(notAnAddress(segmentsOf(path)[0])) : ok(stored);
  }
  if (tree !== 'rule') return records.locate(tree, path);
  const name = readClient(path.slice(1));
  return name.type === 'ok' ? ok(`/${name.value}`) : name;
}

export type Commands = Checked<ContentCommand | ContentCommand[]>;

function* readOperation(item: OperationItem, context: BatchContext): Steps<Commands> {
  const written = item.put ?? item.post ?? item.patch ?? item.delete ?? ROOT;
  const tooLong = findWrittenExcess(written, context);
  if (tooLong !== null) return refuse({ ...tooLong, reason: 'pathTooLong' });
  if (context.size.steps.shouldYieldAfter(1, written.length)) yield;
  const target = splitTarget(written);
  if (target.type === 'problem') return target;
  const { path, query } = target.value;
  if (query !== null) {
    return refuse(
      badRequest(
        'a path in a batch must not have a query string; use the operation\'s "subs" or "hosts" field instead',
      ),
    );
  }
  const [route = path] = /^\/v1\/[^/]+/.exec(path) ?? [];
  const mayRemove = (item.post ?? item.delete) !== undefined || Array.isArray(item.value);
  const misnamed = findNameProblem(written, route, !mayRemove || path === RULES_TARGET);
  if (misnamed !== null) return refuse(misnamed);
  if (context.records.tops.some((top) => isAtOrBelow(path, top)))
    return yield* context.records.readOperation(item, path, context);
  if (item.patch !== undefined) return refuse(PATCH_ELSEWHERE);
  if (item.delete === undefined && item.value === undefined) return refuse(NO_VALUE);
  if (path === RULES_TARGET) return yield* ruleOperation(item, context);
  for (const kind of Object.values(context.treeKinds)) {
    const top = `/v1/${kind.tree}`;
    if (!isAtOrBelow(path, top)) continue;
    const below = path.slice(top.length) || ROOT;
    const excess = findPathProblem(below, context);
    return excess === null ? yield* treeOperation(item, kind, below, context.size) : refuse(excess);
  }
  return refuse(
    badRequest(
      `${path} is not a path of /v1/data, /v1/mapping or ${RULES_TARGET}, nor of a host, a profile or a range`,
    ),
  );
}

export const PATCH_ELSEWHERE = badRequest('"patch" is only allowed for /v1/hosts/NAME');
export const NO_VALUE = badRequest('"put" and "post" need a "value"');

function* treeOperation(item: OperationItem, kind: TreeKind, path: string, size: WriteSize): Steps<Commands> {
  if (item.hosts !== undefined) return refuse(badRequest(`"hosts" is only allowed for ${RULES_TARGET}`));
  if (item.value === undefined) return yield* deleteFromTree(kind, { path, names: item.subs ?? null }, size);
  if (item.subs !== undefined) return refuse(badRequest('"subs" is only allowed with "delete"'));
  return yield* writeTree(
    kind,
    item.put === undefined ? 'replace' : 'merge',
    { path, document: item.value },
    size,
  );
}

function* ruleOperation(item: OperationItem, context: BatchContext): Steps<Checked<ContentCommand>> {
  if (item.subs !== undefined) return refuse(badRequest('"subs" is only allowed for data and mappings'));
  if (item.value === undefined) {
    if (item.hosts !== undefined) return yield* deleteRules(item.hosts, context.size.steps);
    return refuse(badRequest('specify the clients whose rules you want to remove, as in "hosts": ["IP"]'));
  }
  if (item.hosts !== undefined) return refuse(badRequest('"hosts" is only allowed with "delete"'));
  return yield* setRules(item.value, context, context.size.steps);
}

function countOf(...fields: readonly unknown[]): number {
  return fields.filter((field) => field !== undefined).length;
}
