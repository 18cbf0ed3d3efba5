import {
  isIdempotencyKey,
  isUndo,
  type Operations,
  type Precondition,
  ROOT,
  type StateView,
  segmentsOf,
  version,
  type WriteCommand,
  writeOf,
} from '@metad/kv-store';
import {
  type AccessChange,
  HOST_TEXTS_LEVEL,
  HOSTS_LEVEL,
  levelOfOperations,
  namesProfile,
} from '@metad/kv-store/internal';
import type { MiddlewareHandler } from 'hono';
import { z } from 'zod';
import { findBootChanges, mayChangeBoot } from '../../../features/boot-files/checks/booted-guests.ts';
import { mayJoinFiles, reviewJoins } from '../../../features/boot-files/checks/join-review.ts';
import { findReachIfAsked } from '../../../features/delivery/reach/reach.ts';
import { mayAffectNextVms, warningsOfNextVms } from '../../../features/enrollment/checks/next-vms.ts';
import { isReviewed, reviewHosts } from '../../../features/hosts/checks/host-review.ts';
import { findNewTenants, type NewTenants } from '../../../features/isolation/foreign-profiles.ts';
import { PREVIEW_QUERY, PREVIEW_RESPONSES, previewDocument } from '../../../features/previews/preview.ts';
import {
  readAccessChanges,
  reviewWrite,
  type WriteReview,
} from '../../../features/write-review/write-review.ts';
import { authorOf, decodeAuthor, isAuthor } from '../../credentials/author.ts';
import { allows, type Identity } from '../../credentials/credential.ts';
import { admitWrite } from '../../credentials/write-admission.ts';
import { answerOf } from '../../http/answer.ts';
import { readEtags } from '../../http/etag.ts';
import { UNDO_HEADER } from '../../http/headers.ts';
import { badRequest, type Checked, ok, refuse } from '../../http/problem.ts';
import { textOf, warningHeaders } from '../../http/warning-list.ts';
import type { Document } from '../../render/document.ts';
import { renderConfirmation } from '../../render/render.ts';
import type { PortContext, PortEnv, RequestVariables, Result } from '../../routing/context.ts';
import { respond } from '../../routing/respond.ts';
import { response } from '../../routing/schemas.ts';
import { inTurns } from '../../steps.ts';
import { contentOf, documentAnswer, type ManageParts } from '../base/common.ts';
import { findLaterPart, withoutEmptyLaterParts } from '../base/feature-level.ts';
import { withoutPresentModes } from '../base/host-permissions.ts';
import { findReadLack, findWriteLack, isAdministrative } from '../base/permissions.ts';
import { notAnAddress } from '../commands/named-network.ts';
import type { TreeKind } from '../commands/tree-commands.ts';
import { problemOf } from './write-problems.ts';

// Every write of the manage API ends here. A route turns its request into a `WritePlan`. `propose` checks the sender's
// scopes, makes one command of the plan, and replicates or previews it.
//
// The checks come before the proposal. The state machine decides only what depends on the order of writes, such as
// preconditions, repeated requests, undo and conflicts between hosts.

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

interface WriteRequest
  extends Pick<RequestVariables, 'http' | 'search' | 'identity' | 'form' | 'exchange' | 'findWithdrawal'> {
  readonly headers: z.output<typeof WRITE_HEADERS>;
}

/** Picks the variables one by one, because `c.var` would copy all of them, and every write passes here. */
function writeRequestOf(c: PortContext): WriteRequest {
  return {
    http: c.get('http'),
    search: c.get('search'),
    identity: c.get('identity'),
    form: c.get('form'),
    exchange: c.get('exchange'),
    findWithdrawal: c.get('findWithdrawal'),
    headers: c.req.valid('header' as never),
  };
}

// Not tied: the typed client has no type for this body. It reads only the status and the headers of a confirmation.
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

/** A write that a route has built from its request, for `propose` to check and replicate. */
export interface WritePlan {
  readonly operations: Operations;
  readonly preconditions?: readonly Precondition[];
  /** Replaces the key in the header. */
  readonly idempotencyKey?: string;
  /** The field of the body that lists the preconditions, for error messages. Absent: they are in the headers. */
  readonly listedAs?: 'if';
  /** For each operation, the index of the item of a batch that made it. */
  readonly items?: readonly number[];
  /** The body of the response, in place of the usual confirmation. */
  readonly document?: Document;
  /** A hint in the confirmation. Only the text format has it, so that JSON stays as in the original API. */
  readonly note?: string;
  /** Warnings about input that is valid, but probably a mistake. */
  readonly warnings?: readonly string[];
  /** Answers with what the write would do, and writes nothing. */
  readonly isPreview?: boolean;
}

/** Replicates a write, for a route that has validated `WRITE_HEADERS`. The version of the response includes the write. */
export async function write(c: PortContext, plan: WritePlan, parts: ManageParts): Promise<Response> {
  return respond(c, await propose(c, plan, parts));
}

/**
 * Declares the preview route of a write route. A preview has a path of its own, because an older node would ignore a
 * query parameter and make the write.
 */
export function previewOf<Route extends { readonly summary: string; readonly request: object }>(
  route: Route,
  names: { readonly path: string; readonly operationId: string },
): Route {
  const request = { ...route.request, query: PREVIEW_QUERY };
  return { ...route, ...names, request, summary: `Preview: ${route.summary}`, responses: PREVIEW_RESPONSES };
}

/**
 * Like `write`, but returns the result, so that the route can change it. A preview goes through the same checks, and
 * ends at `Replica.preview` instead of the log.
 */
export async function propose(c: PortContext, plan: WritePlan, parts: ManageParts): Promise<Result> {
  const { operations } = plan;
  const level = () => parts.feed.read((view) => view.featureLevel());
  if (isUndo(operations) || findLaterPart(operations, level()) === null)
    return await checkAndPropose(c, plan, parts);
  // A part of the write needs a higher feature level. But this node may not know yet that the level has risen.
  const problem = await parts.freshness.passBarrier();
  if (problem !== null) return problem;
  const sent = withoutEmptyLaterParts(operations, level());
  // From `HOST_TEXTS_LEVEL` on, this node must refuse the write: the leader accepts every name in `PutHost.texts`, and
  // does not know which level each one needs.
  const refusal = level() < HOST_TEXTS_LEVEL ? null : findLaterPart(sent, level());
  if (refusal !== null) return refusal;
  // Below that level the leader decides: a new cluster raises its level right after its first election, and the leader
  // lets the write wait for that. Its refusal names no feature, so the problem of `findLaterPart` replaces it.
  const result = await checkAndPropose(c, { ...plan, operations: sent }, parts);
  const isConflict = 'reason' in result && result.reason === 'conflict';
  return (isConflict && findLaterPart(sent, level())) || result;
}

async function checkAndPropose(c: PortContext, plan: WritePlan, parts: ManageParts): Promise<Result> {
  const request = writeRequestOf(c);
  const { headers, identity } = request;
  if (isAdministrative(plan.operations) && !plan.isPreview) request.exchange.isAudited = true;
  // A sender without a name has the port's own token, or the port is open. Such a sender has all scopes.
  const needsNoCheck = identity.name === null && !isUndo(plan.operations);
  // This node may not know yet that the credential is revoked, or not have the version to undo. So it passes a read
  // barrier first, which costs a round trip but no fsync. A preview needs the barrier to see the newest state.
  const barrierProblem = needsNoCheck && !plan.isPreview ? null : await parts.freshness.passBarrier();
  const refusal = barrierProblem ?? request.findWithdrawal();
  if (refusal !== null) return refusal;
  const sentKey = plan.idempotencyKey ?? headers['idempotency-key'] ?? '';
  const admitted = needsNoCheck
    ? ok({ operations: plan.operations, idempotencyKey: sentKey })
    : parts.feed.read((view) => authorizeWrite(view, plan, identity, sentKey));
  if (admitted.type === 'problem') return admitted.problem;
  const { operations, idempotencyKey } = admitted.value;
  const reviewed =
    !isUndo(operations) && operations.some(isReviewed)
      ? parts.feed.read((view) => reviewHosts(view, operations))
      : ok({ operations, warnings: [] });
  if (reviewed.type === 'problem') return reviewed.problem;
  const joins = operations.some(mayJoinFiles) ? await inTurns(reviewJoins(operations, parts.feed)) : null;
  if (joins?.type === 'problem') return joins.problem;
  const command = writeOf(reviewed.value.operations, {
    author: authorOf(request, headers['x-metad-author']),
    idempotencyKey,
    preconditions: plan.preconditions ?? [],
    ...adminMark(operations, identity, parts),
  });
  const mayReadRules = findReadLack(identity, 'rule', ROOT) === null;
  const ofNextVms =
    mayReadRules && mayAffectNextVms(operations)
      ? await inTurns(warningsOfNextVms(operations, identity, parts))
      : [];
  const warnings = [...ofNextVms, ...(plan.warnings ?? []), ...reviewed.value.warnings];
  const bootChanges = operations.some(mayChangeBoot)
    ? parts.feed.read((view) => findBootChanges(view, operations))
    : [];
  const newTenants = operations.some(namesProfile)
    ? parts.feed.read((view) => findNewTenants(view, operations))
    : NO_NEW_TENANTS;
  const review = (access: readonly AccessChange[]) =>
    reviewWrite({ operations, access, warnings, bootChanges, newTenants, identity, mayReadRules }, parts);
  const checked = { command, plan, request, review, mayReadRules };
  return await (plan.isPreview ? preview(checked, parts) : replicate(checked, parts));
}

const NO_NEW_TENANTS: NewTenants = new Map();

/** A write that has passed the checks of this node. */
interface CheckedWrite {
  readonly command: WriteCommand;
  readonly plan: WritePlan;
  readonly request: WriteRequest;
  readonly review: (access: readonly AccessChange[]) => Promise<WriteReview>;
  readonly mayReadRules: boolean;
}

async function replicate(
  { command, plan, request: { form }, review, mayReadRules }: CheckedWrite,
  parts: ManageParts,
): Promise<Result> {
  const versionBefore = parts.replica.version();
  const outcome = await parts.replica.propose(command);
  if ('version' in outcome) parts.feed.noteVersion(outcome.version);
  if (outcome.type !== 'applied') return problemOf(outcome, plan, mayReadRules);
  const { version, repeated, isFinal } = outcome;
  if (plan.document !== undefined)
    return documentAnswer(plan.document, form, {
      version,
      headers: { ...SECRET, ...(repeated && REPLAYED) },
    });
  // A write that changed nothing returns the version of an earlier write, whose changes are not its own. A repeated
  // request returns an earlier version too, but must get the warnings of its first attempt.
  const mayChangeAccess = isAdministrative(command.operations) && (repeated || version > versionBefore);
  const { warnings, isUndoBlocked } = await review(
    mayChangeAccess ? await readAccessChanges({ ...command, version }, parts) : [],
  );
  const lines = [
    ...(plan.note === undefined ? [] : [plan.note]),
    ...warnings.map((one) => `warning: ${textOf(one)}`),
  ];
  const note = form.format === 'text' && lines.length > 0 ? lines.join('\n') : undefined;
  const marks = { ...(isUndoBlocked && BLOCKED), ...(isFinal && FINAL), ...(repeated && REPLAYED) };
  return answerOf({
    form,
    body: renderConfirmation(form, isFinal ? NOT_KEPT : note),
    version,
    headers: { ...marks, ...warningHeaders(warnings) },
  });
}

async function preview(
  { command, plan, request, review, mayReadRules }: CheckedWrite,
  parts: ManageParts,
): Promise<Result> {
  // A brief preview may leave out changes. Finding the reach of a write (who would see it) needs them all.
  const isBrief = request.search?.get('brief') === 'true' && request.search.get('reach') !== 'true';
  const outcome = (await parts.replica.preview?.(command, { isBrief })) ?? NO_PREVIEWS;
  if (outcome.type === 'refused') return problemOf(outcome, plan, mayReadRules);
  const { result, version } = outcome;
  if (result.type !== 'applied' && result.type !== 'repeated') return problemOf(result, plan, mayReadRules);
  const tried = { preview: outcome, operations: command.operations };
  const reach = mayReadRules ? await findReachIfAsked(request, tried, parts) : ok(null);
  if (reach.type === 'problem') return reach.problem;
  const { document } = await inTurns(
    previewDocument(outcome, { ...(await review(outcome.access)), reach: reach.value }, request.identity),
  );
  return request.findWithdrawal() ?? documentAnswer(document, request.form, { version });
}

const NO_PREVIEWS = { type: 'refused', reason: 'notFound', message: 'this node has no previews' } as const;

/**
 * Marks the write of an admin, so that the state machine lets it change hosts that may ask for identity tokens. Below
 * the feature level `HOSTS_LEVEL` there are no such hosts, and older nodes can't read the mark.
 */
function adminMark(
  operations: Operations,
  identity: Identity,
  { feed }: ManageParts,
): Pick<WriteCommand, 'isByAdmin'> {
  const isMarked =
    isAdministrative(operations) &&
    allows(identity, 'admin') &&
    (levelOfOperations(operations) >= HOSTS_LEVEL || feed.read((view) => view.featureLevel()) >= HOSTS_LEVEL);
  return isMarked ? { isByAdmin: true } : {};
}

/** Returns the operations and the idempotency key to propose, if the sender may make the write. */
function authorizeWrite(
  view: StateView,
  plan: WritePlan,
  identity: Identity,
  idempotencyKey: string,
): Checked<Pick<WriteCommand, 'operations' | 'idempotencyKey'>> {
  const operations =
    isUndo(plan.operations) || allows(identity, 'admin')
      ? plan.operations
      : withoutPresentModes(view, plan.operations);
  const lack = findWriteLack(view, identity, { ...plan, operations });
  if (lack !== null) return refuse(lack);
  const key = admitWrite(view, identity, { operations, idempotencyKey });
  return key.type === 'ok' ? ok({ operations, idempotencyKey: key.value }) : key;
}

/** No cache may keep a new token. */
const SECRET = { 'Cache-Control': 'no-store' };
export const REPLAYED = { 'Idempotency-Replayed': 'true' };
const FINAL = { [UNDO_HEADER]: 'none' };
const BLOCKED = { [UNDO_HEADER]: 'blocked' };
const NOT_KEPT =
  "this write can't be undone: the state is full, or the removed content is larger than max_undo_size";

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

/** Like `readConditions`, for a path in its stored form. */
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

/**
 * Like `conditionsAt`, for a host or a profile. If the write changes its data, `If-Match` must hold for the data too.
 * Otherwise one of two parallel edits of the data would be lost, although both had the record's ETag.
 */
export function conditionsOfRecord(
  headers: z.output<typeof CONDITIONAL_HEADERS>,
  {
    tree,
    name,
    operations,
  }: { readonly tree: 'host' | 'profile'; readonly name: string; readonly operations: Operations },
): Checked<Precondition[]> {
  const conditions = conditionsAt(headers, { tree, path: `/${name}` });
  if (conditions.type === 'problem' || !operations.some((one) => 'tree' in one)) return conditions;
  const ofData = conditions.value.flatMap((one) =>
    one.type === 'unchangedSince' ? { ...one, tree: `${tree}Data` as const } : [],
  );
  return ok([...conditions.value, ...ofData]);
}

/** Refuses conditions where they are not supported. Ignoring them could overwrite changes that the client wants to keep. */
export const refuseConditions: MiddlewareHandler<PortEnv> = async (c, next) => {
  if ((c.req.header('if-match') ?? c.req.header('if-none-match')) === undefined) return await next();
  return respond(
    c,
    badRequest(
      'If-Match and If-None-Match are only supported for data, mappings, rules, hosts, profiles, ranges and networks',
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
