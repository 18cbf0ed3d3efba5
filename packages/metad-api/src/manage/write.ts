import {
  isIdempotencyKey,
  isUndo,
  type Obstacle,
  type Operations,
  type Precondition,
  ROOT,
  type StateView,
  segmentsOf,
  type Version,
  version,
  type WriteCommand,
  writeOf,
} from '@metad/kv-store';
import { dataPathOf, HOSTS_LEVEL, isRegistryCommand } from '@metad/kv-store/internal';
import { assert, unreachable } from '@metad/raft-core';
import type { MiddlewareHandler } from 'hono';
import { z } from 'zod';
import { authorOf, decodeAuthor, isAuthor } from '../credentials/author.ts';
import { allows, type Identity } from '../credentials/credential.ts';
import { admitWrite } from '../credentials/write-admission.ts';
import { answerOf } from '../http/answer.ts';
import { readEtags } from '../http/etag.ts';
import { UNDO_HEADER, WARNING_HEADER } from '../http/headers.ts';
import { badRequest, type Checked, ok, type Problem, refuse, unknownOutcome } from '../http/problem.ts';
import type { Document } from '../render/document.ts';
import { renderConfirmation } from '../render/render.ts';
import type { ProposeOutcome } from '../replica.ts';
import type { PortContext, PortEnv, RequestVariables, Result } from '../routes/context.ts';
import { respond } from '../routes/respond.ts';
import { response } from '../routes/schemas.ts';
import { notAnAddress } from './commands/named-network.ts';
import type { TreeKind } from './commands/tree-commands.ts';
import { contentOf, documentAnswer, type ManageParts } from './common.ts';
import { describeConflict } from './hosts/conflicts.ts';
import { warningsOfFiles } from './hosts/file-warnings.ts';
import { withoutPresentModes } from './hosts/host-permissions.ts';
import { isReviewed, reviewHosts } from './hosts/host-review.ts';
import { findReadLack, findWriteLack, isAdministrative } from './permissions.ts';
import { warningsOf } from './warnings.ts';

/** The headers of every write. */
export const WRITE_HEADERS = z.object({
  'idempotency-key': z
    .string()
    .refine(isIdempotencyKey, 'expected 1 to 255 visible ASCII characters')
    .meta({ pattern: '^[!-~]{1,255}$' })
    .optional(),
  'x-metad-author': z
    .string()
    .overwrite(decodeAuthor)
    .refine(isAuthor, 'expected 1 to 128 printable characters')
    .optional(),
});

/** The headers of a write to one path, which may have conditions. */
export const CONDITIONAL_HEADERS = WRITE_HEADERS.extend({
  'if-match': z.string().describe('"*", or the ETag of an earlier response').optional(),
  'if-none-match': z.literal('*', 'expected "*"').optional(),
});

interface WriteRequest extends RequestVariables {
  readonly headers: z.output<typeof WRITE_HEADERS>;
}

export const WRITE_RESPONSES = {
  200: response(
    'Committed, and applied on this node',
    contentOf(
      z
        .object({ code: z.literal(200), type: z.literal('OK'), message: z.string().optional() })
        .meta({ id: 'Confirmation' }),
    ),
  ),
};

/** A write that is ready to be proposed. */
export interface Plan {
  readonly operations: Operations;
  readonly preconditions?: readonly Precondition[];
  /** The member of the body that lists the preconditions, for error messages. Absent: they are in the headers. */
  readonly listedAs?: string;
  /** For each operation, the index of the item of a batch that made it. */
  readonly items?: readonly number[];
  /** Replaces the confirmation in the answer. */
  readonly document?: Document;
  /** A hint in the confirmation. Only the text format has it: JSON is the same as in the original API. */
  readonly note?: string;
  /** About input that is valid, but probably a mistake. */
  readonly warnings?: readonly string[];
}

/** Replicates a write, for a route that has validated `WRITE_HEADERS`. The version of the response includes the write. */
export async function write(c: PortContext, plan: Plan, parts: ManageParts): Promise<Response> {
  return respond(c, await propose(c, plan, parts));
}

/** Like `write`, for a route that changes the result. */
export async function propose(c: PortContext, plan: Plan, parts: ManageParts): Promise<Result> {
  const request: WriteRequest = { ...c.var, headers: c.req.valid('header' as never) };
  const { form, headers, exchange } = request;
  if (isAdministrative(plan.operations)) exchange.isAudited = true;
  const isPlain = request.identity.name === null && !isUndo(plan.operations);
  // Another node may have revoked the credential, or made the version to undo.
  const stale = isPlain ? null : await parts.freshness.passBarrier();
  const refusal = stale ?? request.findWithdrawal();
  if (refusal !== null) return refusal;
  const admitted = isPlain
    ? ok({ operations: plan.operations, idempotencyKey: headers['idempotency-key'] ?? '' })
    : parts.feed.read((view) => judge(view, plan, request));
  if (admitted.type === 'problem') return admitted.problem;
  const { operations, idempotencyKey } = admitted.value;
  const reviewed =
    !isUndo(operations) && operations.some(isReviewed)
      ? parts.feed.read((view) => reviewHosts(view, operations))
      : ok({ operations, warnings: [] });
  if (reviewed.type === 'problem') return reviewed.problem;
  const author = authorOf(request, headers['x-metad-author']);
  const conditions = { author, idempotencyKey, preconditions: plan.preconditions ?? [] };
  const outcome = await parts.replica.propose(
    writeOf(reviewed.value.operations, { ...conditions, ...adminMark(operations, request.identity, parts) }),
  );
  if ('version' in outcome) parts.feed.noteVersion(outcome.version);
  if (outcome.type !== 'applied') return problemOf(outcome, plan, request.identity);
  const { version, repeated, isFinal } = outcome;
  if (plan.document !== undefined) return documentAnswer(plan.document, form, { version, headers: SECRET });
  const warnings = [
    ...(plan.warnings ?? []),
    ...warningsOf(operations),
    ...reviewed.value.warnings,
    ...(await warningsOfFiles(operations)),
  ];
  const lines = [
    ...(plan.note === undefined ? [] : [plan.note]),
    ...warnings.map((one) => `warning: ${one}`),
  ];
  const note = form.format === 'text' && lines.length > 0 ? lines.join('\n') : undefined;
  const marks = { ...(isFinal && FINAL), ...(repeated && REPLAYED), ...warningHeader(warnings) };
  return answerOf({
    form,
    body: renderConfirmation(form, isFinal ? NOT_KEPT : note),
    version,
    headers: marks,
  });
}

/** Lets the write change hosts that have an identity. There are none below the level, and older nodes can't read the mark. */
function adminMark(
  operations: Operations,
  identity: Identity,
  { feed }: ManageParts,
): Pick<WriteCommand, 'isByAdmin'> {
  const isMarked =
    isAdministrative(operations) &&
    allows(identity, 'admin') &&
    (operations.some(isRegistryCommand) || feed.read((view) => view.featureLevel()) >= HOSTS_LEVEL);
  return isMarked ? { isByAdmin: true } : {};
}

/** Proxies refuse responses whose headers have more than 4 KiB. */
const MAX_WARNING_BYTES = 2048;

function warningHeader(warnings: readonly string[], shown = warnings.length): Record<string, string> {
  if (warnings.length === 0) return {};
  const lines = warnings.slice(0, shown).map((one) => one.slice(0, 320));
  if (shown < warnings.length)
    lines.push('there are more warnings; metadctl host show lists those of boot files');
  const text = JSON.stringify(lines).replace(
    /[^ -~]/g,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return text.length > MAX_WARNING_BYTES ? warningHeader(warnings, shown - 1) : { [WARNING_HEADER]: text };
}

/** Returns the operations and the idempotency key to propose, if the sender may make the write. */
function judge(
  view: StateView,
  plan: Plan,
  { identity, headers }: WriteRequest,
): Checked<Pick<WriteCommand, 'operations' | 'idempotencyKey'>> {
  const operations =
    isUndo(plan.operations) || allows(identity, 'admin')
      ? plan.operations
      : withoutPresentModes(view, plan.operations);
  const lack = findWriteLack(view, identity, { ...plan, operations });
  if (lack !== null) return refuse(lack);
  const key = admitWrite(view, identity, { operations, idempotencyKey: headers['idempotency-key'] ?? '' });
  return key.type === 'ok' ? ok({ operations, idempotencyKey: key.value }) : key;
}

/** No cache may keep a new token. */
const SECRET = { 'Cache-Control': 'no-store' };
const REPLAYED = { 'Idempotency-Replayed': 'true' };
const FINAL = { [UNDO_HEADER]: 'none' };
const NOT_KEPT =
  "this write can't be undone: the state is full, or the removed content is larger than max_undo_size";

/** Translates the outcome of a write that was not applied. */
function problemOf(
  outcome: Exclude<ProposeOutcome, { type: 'applied' }>,
  plan: Plan,
  identity: Identity,
): Problem {
  switch (outcome.type) {
    case 'preconditionFailed':
      return { reason: 'preconditionFailed', message: describeFailed(plan, outcome) };
    case 'keyReused':
      return {
        reason: 'keyReused',
        message: 'this Idempotency-Key was used for a different request; use a new key',
      };
    case 'hostConflict':
      return describeConflict(outcome.conflict, {
        isUndoing: isUndo(plan.operations),
        mayRead: findReadLack(identity, 'rule', ROOT) === null,
      });
    case 'undoRefused':
      return describeObstacle(outcome.obstacle, findReadLack(identity, 'rule', ROOT) === null);
    case 'refused':
      return { reason: outcome.reason, message: outcome.message };
    case 'unknown':
      return unknownOutcome(outcome.message);
    default:
      return unreachable(outcome);
  }
}

function describeObstacle(obstacle: Obstacle, mayReadRules: boolean): Problem {
  switch (obstacle.type) {
    case 'notKept':
      return {
        reason: 'noLongerKept',
        message:
          'the content that this version replaced is no longer kept; GET /v1/history shows which versions can be undone',
      };
    case 'overwrites':
      return {
        reason: 'preconditionFailed',
        message: `${nameOfChanged(obstacle)} has changed after this version; add "overwrite": true to undo it anyway`,
      };
    case 'exposes':
      return {
        reason: 'preconditionFailed',
        message:
          `${mayReadRules ? obstacle.host : 'a client'} got rules or a mapping after this version, which could show it the restored content; ` +
          'check them, then add "expose": true',
      };
    default:
      return unreachable(obstacle);
  }
}

function nameOfChanged({ kind, name }: Omit<Extract<Obstacle, { type: 'overwrites' }>, 'type'>): string {
  if (kind === 'data') return name;
  if (kind === 'session') return `the session mode of ${name}`;
  return kind === 'rules' ? `the rules of ${name}` : `the ${kind} ${name}`;
}

function describeFailed(
  { preconditions = [], listedAs }: Plan,
  { precondition: index, version }: Extract<ProposeOutcome, { type: 'preconditionFailed' }>,
): string {
  const condition = preconditions[index];
  assert(condition !== undefined, 'the failed precondition is one of the plan');
  const position = listedAs === undefined ? '' : `${listedAs}[${index}]: `;
  return `${position}${describeFailure(condition, version)}`;
}

/** Describes a condition that did not hold at the version `now`. */
function describeFailure(condition: Precondition, now: Version): string {
  const { tree, path } = condition;
  if (tree === 'hostData')
    return `${dataPathOf(path.slice(1))} has changed after the version in If-Match, or its last change is unknown`;
  const name =
    tree === 'rules'
      ? `the rule list of ${path.slice(1)}`
      : nameOfChanged({ kind: tree, name: tree === 'data' || tree === 'mapping' ? path : path.slice(1) });
  switch (condition.type) {
    case 'unchangedSince':
      if (condition.version > now)
        return `version ${condition.version} does not exist yet; the current version is ${now}`;
      return `${name} does not exist, has changed after version ${condition.version}, or its last change is unknown`;
    case 'absent':
      return `${name} exists`;
    case 'present':
      return `${name} does not exist`;
    case 'equals':
      return `${name} has another value`;
    default:
      return unreachable(condition);
  }
}

/** Converts `If-Match` and `If-None-Match` to preconditions for `path`. */
export function readConditions(
  headers: z.output<typeof CONDITIONAL_HEADERS>,
  kind: TreeKind,
  path: string,
): Checked<Precondition[]> {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (match === undefined && noneMatch === undefined) return ok([]);
  const stored = kind.locate(path);
  if (stored === null) return refuse(notAnAddress(segmentsOf(path)[0]));
  return conditionsAt(headers, { tree: kind.tree, path: stored });
}

/** The same for a stored path. */
export function conditionsAt(
  { 'if-match': match, 'if-none-match': noneMatch }: z.output<typeof CONDITIONAL_HEADERS>,
  at: Pick<Precondition, 'tree' | 'path'>,
): Checked<Precondition[]> {
  const conditions: Precondition[] = [];
  if (match !== undefined) {
    const condition = readMatch(match, at);
    if (condition.type === 'problem') return condition;
    conditions.push(condition.value);
  }
  if (noneMatch !== undefined) conditions.push({ type: 'absent', ...at });
  return ok(conditions);
}

/** Refuses conditions where they are not supported. Ignoring them could overwrite changes that the client wants to keep. */
export const refuseConditions: MiddlewareHandler<PortEnv> = async (c, next) => {
  if ((c.req.header('if-match') ?? c.req.header('if-none-match')) === undefined) return await next();
  return respond(
    c,
    badRequest(
      'If-Match and If-None-Match are only supported for data, mappings, rules, hosts, ranges and networks',
    ),
  );
};

function readMatch(header: string, at: Pick<Precondition, 'tree' | 'path'>): Checked<Precondition> {
  const list = readEtags(header);
  if (list.type === 'any') return ok({ type: 'present', ...at });
  const versions = list.type === 'tags' ? list.tags.map((tag) => tag.version) : [];
  if (versions.length === 0) {
    return refuse(badRequest('If-Match: expected "*" or the ETag of an earlier answer'));
  }
  return ok({ type: 'unchangedSince', ...at, version: version(Math.max(...versions)) });
}
