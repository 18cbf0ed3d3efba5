import { isReadDamage, isUndo, TENANT_RULE_LEVEL } from '@metad/kv-store/internal';
import { dataPathOfCondition } from '@metad/kv-store/internal/vm';
import { NO_EXPOSURES_YET } from '../../client/vm/managed-exposures.ts';
import { atItem, type Checked, ok, type Problem, refuse } from '../../core/http/problem.ts';
import type { Warning } from '../../core/http/warning-list.ts';
import type { HostWrites } from '../../core/manage/base/host-writes.ts';
import type { ReviewedWrite, WriteToReview } from '../../core/manage/base/write-plan.ts';
import { inTurns } from '../../core/scheduler.ts';
import { warningsOfFiles, warningsOfNewMacs } from '../boot-files/checks/file-warnings.ts';
import { mayJoinFiles, reviewJoins } from '../boot-files/checks/join-review.ts';
import type { DeliveryParts } from '../delivery/delivery-parts.ts';
import { mayAffectNextVms, warningsOfNextVms } from '../enrollment/checks/next-vms.ts';
import { findForeignOffer } from '../enrollment/checks/offered-profiles.ts';
import { reviewTenantChanges } from '../enrollment/checks/tenant-changes.ts';
import type { GatewayWatch } from '../gateways/status/gateway-watch.ts';
import { isReviewed, reviewHosts } from '../hosts/checks/host-review.ts';
import { findTakenInstanceId } from '../hosts/checks/instance-ids.ts';
import { PlainRegistrations } from '../hosts/checks/plain-registrations.ts';
import { warningsOfSharedHosts } from '../hosts/checks/shared-hosts.ts';
import { isolationWarnings } from '../isolation/isolation-warnings.ts';
import { refuseLosingRule } from '../isolation/losing-rules.ts';
import { describeConflict } from '../records/host-conflicts.ts';
import { readAccessChanges } from './access-changes.ts';
import { type BootChange, findBootChanges, mayChangeBoot, warningsOfBootedGuests } from './booted-guests.ts';
import { needsNewestState, needsOfCommand, needsOfUndo, withoutPresentModes } from './host-permissions.ts';
import { storedGrantsOf } from './stored-grants.ts';
import { warningsOf } from './warnings.ts';

/** Replaces the isolation warnings for a sender that may not read hosts and rules. */
const SHOWS_MORE =
  'this lets a machine read previously forbidden data, or data of another network or tenant; an operator can check it with metadctl explain';

type Outcome = Parameters<ReviewedWrite['review']>[0];

interface ReviewParts extends DeliveryParts {
  readonly gatewayWatch: GatewayWatch;
}

export function createHostWrites(parts: ReviewParts): HostWrites {
  const registrations = new PlainRegistrations(parts.feed);
  return {
    needsOf: needsOfCommand,
    needsNewestState,
    needsOfUndo,
    withoutUnchanged: withoutPresentModes,
    async review(write) {
      const { plan, operations } = write;
      const hosts = plan.isPreview || plan.exposes ? null : registrations.find(operations);
      if (hosts === null) return await reviewWrite(write, parts);
      const review = async (outcome: Outcome) =>
        outcome?.type === 'applied' && (await registrations.confirm(hosts, outcome.version))
          ? write.warnings
          : await collectWarnings(outcome, { ...write, bootChanges: [] }, parts);
      return ok({ operations, review: (outcome) => unlessDamaged(review(outcome), write.warnings) });
    },
    describeConflict,
    storedGrantsOf,
    dataPathOf: dataPathOfCondition,
  };
}

/** Runs the checks of all features on a write before it is proposed. Only the first five checks can refuse the write. */
async function reviewWrite(write: WriteToReview, parts: ReviewParts): Promise<Checked<ReviewedWrite>> {
  const { operations, identity, mayReadRules } = write;
  const { feed } = parts;
  const hosts =
    !isUndo(operations) && operations.some(isReviewed)
      ? feed.read((view) => reviewHosts(view, operations))
      : ok({ operations, warnings: [] });
  if (hosts.type === 'problem') return hosts;
  const findTaken = () =>
    isUndo(operations) ? null : feed.read((view) => findTakenInstanceId(view, operations));
  if (operations.some((one) => one.type === 'putHost' && one.instanceId !== undefined) && findTaken()) {
    // The sender may have just removed the other host through another node.
    const problem = (await parts.freshness.passBarrier()) ?? findTaken();
    if (problem !== null) return refuse(problem);
  }
  const leak = await findLeak(write, parts);
  if (leak !== null) return refuse(leak);
  const joins = operations.some(mayJoinFiles) ? await inTurns(reviewJoins(operations, feed)) : null;
  if (joins?.type === 'problem') return joins;
  const tenants = await reviewTenantChanges(hosts.value.operations, parts);
  if (tenants.type === 'problem') return tenants;
  const ofNextVms =
    mayReadRules && mayAffectNextVms(operations)
      ? await inTurns(warningsOfNextVms(operations, identity, parts))
      : [];
  const warnings = [
    ...(mayReadRules ? tenants.value.warnings : []),
    ...ofNextVms,
    ...write.warnings,
    ...hosts.value.warnings,
  ];
  const bootChanges = operations.some(mayChangeBoot)
    ? feed.read((view) => findBootChanges(view, operations))
    : [];
  const isExposing =
    write.plan.exposes && mayReadRules && feed.read((view) => view.featureLevel()) >= TENANT_RULE_LEVEL;
  const reviewed = tenants.value.operations;
  return ok({
    operations: isExposing && !isUndo(reviewed) ? [...reviewed, { type: 'exposeGrants' }] : reviewed,
    review: (outcome) =>
      unlessDamaged(collectWarnings(outcome, { ...write, warnings, bootChanges }, parts), warnings),
  });
}

/** The write is applied, so its response must not say that it has failed. */
async function unlessDamaged(
  review: Promise<readonly Warning[]>,
  known: readonly string[],
): Promise<readonly Warning[]> {
  try {
    return await review;
  } catch (error) {
    if (!isReadDamage(error)) throw error;
    return [...known, 'a row is damaged, so metad could not check this write; run metadctl check data'];
  }
}

/** Refuses a write that shows more than it appears to. The state machine refuses the grants that lead to other tenants. */
async function findLeak({ plan, mayReadRules }: WriteToReview, parts: ReviewParts): Promise<Problem | null> {
  const { operations, items } = plan;
  // A sender that may not read rules can grant nothing, and must not learn of tenants.
  if (isUndo(operations) || !mayReadRules) return null;
  // The original API uses overridden rules as exceptions, so its own route only warns of them.
  const isOriginal = items === undefined && operations[0]?.type === 'setRules';
  const [losing, at = 0] =
    (plan.isLiteral || isOriginal ? null : refuseLosingRule(operations, parts.feed)) ?? [];
  if (losing) return items === undefined ? losing : atItem('do', items[at] ?? at, losing);
  const findForeign = () =>
    parts.feed.read((view): Problem | null => {
      // Nodes of 0.11.0 keep the cluster at a level where the state machine accepts these grants.
      const isUpgrading = view.featureLevel() < TENANT_RULE_LEVEL;
      if (isUpgrading && operations.some(({ type }) => type === 'setExposure'))
        return { reason: 'conflict', message: NO_EXPOSURES_YET };
      const conflict = isUpgrading && !plan.exposes && view.effects().findTenantConflict(operations);
      return conflict
        ? describeConflict(conflict, { isUndoing: false, mayRead: true })
        : findForeignOffer(view, operations);
    });
  // The sender may have just changed a tenant through another node.
  return findForeign() && ((await parts.freshness.passBarrier()) ?? findForeign());
}

/**
 * Collects the warnings of a write that was applied or previewed. The isolation warnings (data become readable for
 * another network or tenant, or a restriction is dropped) come first, because only a few warnings fit into a response
 * header.
 */
async function collectWarnings(
  outcome: Outcome,
  write: WriteToReview & { readonly bootChanges: readonly BootChange[] },
  parts: ReviewParts,
): Promise<Warning[]> {
  const { feed } = parts;
  const { operations, mayReadRules } = write;
  const access =
    outcome?.type === 'applied' ? await readAccessChanges(outcome, parts) : (outcome?.access ?? []);
  const isolation = access.length === 0 ? [] : await inTurns(isolationWarnings(access, operations, feed));
  return [
    ...(mayReadRules || isolation.length === 0 ? isolation : [SHOWS_MORE]),
    ...(mayReadRules ? warningsOfSharedHosts(operations, parts) : []),
    ...write.warnings,
    ...(await warningsOfNewMacs(operations, feed, write.identity)),
    ...(await warningsOfBootedGuests(write.bootChanges, mayReadRules, parts)),
    ...warningsOf(operations),
    ...(await warningsOfFiles(operations, feed, write.identity)),
  ];
}
