import { isDeepStrictEqual } from 'node:util';
import { isAtOrBelow, ROOT } from '@metad/kv-store/internal';
import { isSameGrant } from '@metad/kv-store/internal/portable';
import { type ClaimStep, claimedVersion } from '../../../client/claim.ts';
import type { Steps } from '../../../core/steps.ts';
import { bootAt } from '../../../core/view/cloud-init.ts';
import type { Entitlement } from '../../../core/view/entitlements.ts';
import { guestAccessOf } from '../../../core/view/guest-access.ts';
import { SELF } from '../../../core/view/mapping.ts';
import { type QueryScope, scopeOf } from '../../../core/view/scope.ts';
import { appliedAfter } from '../../request-log/claims.ts';
import { type AnswerVersions, MAX_EARLIER_VERSIONS, NO_ANSWERS } from '../../request-log/client-record.ts';
import { latestClaimsOf } from '../peer-queries/claimed-paths.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import type { ClientAccess } from './access-change.ts';
import { type Goal, isDocument, type Need } from './goal.ts';
import { clientsOf, type Machine, successorOf } from './machine.ts';

/** From the weakest result to the strongest. `Rollout` derives the reported state from the result. */
const PRECEDENCE = [
  'none',
  'sent',
  'applied',
  'unapplied',
  'unknown',
  'behind',
  'superseded',
  'failed',
  'lockedOut',
] as const;

/** What the known reads of a machine prove. `unapplied`: the change was sent, but the guest has not claimed it. */
export interface CheckResult {
  readonly type: (typeof PRECEDENCE)[number];
  /** The request that decides the result. */
  readonly read?: SeenRequest;
  readonly reason?: string | null;
  /** The later version that has overwritten the change. */
  readonly laterVersion?: number;
  /** For `failed`: the step that the guest's claim specifies. */
  readonly step?: ClaimStep;
}

export const NONE: CheckResult = { type: 'none' };

/** Returns the result that decides, and of equal ones the first. */
export function strongestOf(results: readonly CheckResult[]): CheckResult {
  return results.reduce(
    (best, one) => (PRECEDENCE.indexOf(one.type) > PRECEDENCE.indexOf(best.type) ? one : best),
    NONE,
  );
}

/**
 * Checks the reads of one machine by one rule: an affected read is done if the guest was sent, is waiting at, or (with
 * `byClaims`) has applied a version that the read needs. A response for another path counts if it includes the change.
 */
export class MachineCheck {
  readonly #goal: Goal;
  readonly #machine: Machine;
  /** Newest first. */
  readonly #reads: readonly SeenRequest[];
  readonly #byClaims: boolean;
  readonly #access = new Map<string, ClientAccess>();

  constructor(goal: Goal, machine: Machine, reads: readonly SeenRequest[], byClaims: boolean) {
    this.#goal = goal;
    this.#machine = machine;
    this.#reads = reads.toSorted((a, b) => b.time - a.time);
    this.#byClaims = byClaims;
  }

  /** Only an active read can hold the rollout back, but any read can prove that the machine has the change. */
  *evaluate(isActive: (read: SeenRequest) => boolean): Steps<CheckResult> {
    const [checked, results]: [Set<string>, CheckResult[]] = [new Set(), []];
    for (const read of this.#reads) {
      const key = `${isActive(read)} ${this.#clientOf(read)}${read.path}`;
      if (checked.has(key)) continue;
      checked.add(key);
      const need = yield* this.#goal.needOf(this.#accessOf(this.#clientOf(read)), read.path);
      const result = need === null ? NONE : yield* this.#check(read, need);
      if (isActive(read) || result.type === 'sent' || result.type === 'applied') results.push(result);
    }
    return strongestOf(results);
  }

  *isConcerned(): Steps<boolean> {
    for (const client of clientsOf(this.#machine))
      if (yield* this.#goal.concerns(this.#accessOf(client))) return true;
    return false;
  }

  /** Whether the machine has every change that it could request. Then no lost request can put it behind. */
  *hasAllChanges(): Steps<boolean> {
    const { timeline } = this.#goal;
    for (const client of clientsOf(this.#machine)) {
      const access = this.#accessOf(client);
      // A lost request may be for the path of a shadowed value itself.
      if (!(yield* this.#goal.concerns(access, { evenIfShadowed: true }))) continue;
      const need = (yield* this.#goal.needOf(access, ROOT)) ?? { from: timeline.version, until: Infinity };
      const proofs = this.#reads.filter((one) =>
        this.#has(this.#byClaims ? this.#appliedBy(one) : one, one, need),
      );
      const hasAll =
        access.isByVersion || timeline.hasUnknownChanges
          ? yield* this.#hasReadAllAgain(client, proofs)
          : yield* this.#goal.isCoveredBy(this.#scopesOf(proofs), access);
      if (!hasAll) return false;
      // A lost request may be for a change that a later version has hidden from the guest.
      if (
        access.after !== access.now &&
        access.after.access !== null &&
        !(yield* this.#hasReadAllAgain(client, proofs))
      )
        return false;
    }
    return true;
  }

  /** Returns why the guest of a read has no access now, or null if it has. */
  explainLockout(read: SeenRequest): string | null {
    const { before, now } = this.#accessOf(this.#clientOf(read));
    if (!this.#machine.clients.has(this.#clientOf(read))) return `it has lost the address ${read.client}`;
    // A range may serve a guest well, but an agent that had a grant of its own keeps its files.
    return guestAccessOf(before, read.path) === 'own' && guestAccessOf(now, read.path) === 'range'
      ? 'the guest has lost its host record or its mapping, and now gets only the metadata of its address range'
      : findLockout(now, read.path);
  }

  /** Whether the `proofs` include all data and the boot files, as far as the version has changed them. */
  *#hasReadAllAgain(client: string, proofs: readonly SeenRequest[]): Steps<boolean> {
    const access = this.#accessOf(client);
    const isSent = (path: string) => proofs.some((one) => this.#includes(one, client, path));
    // If the changes are not known, all that can be required is the usual request.
    if (this.#goal.timeline.hasUnknownChanges) return isSent(SELF);
    // Without rules, a client can read only what `/self` shows.
    const top = access.before.hasRules || access.after.hasRules ? ROOT : SELF;
    if ((yield* this.#goal.needOf(access, top)) !== null && !isSent(top)) return false;
    // Each data source of cloud-init requests the user data, along with its other documents.
    const hasNewBoot = !isDeepStrictEqual(access.before.boot, access.after.boot);
    return !hasNewBoot || proofs.some(({ path }) => /\/user[-_]data$/.test(path));
  }

  *#check(read: SeenRequest, need: Need): Steps<CheckResult> {
    const sameReads = this.#sameReadsAs(read);
    const latest = latestClaimsOf(sameReads)?.latest;
    if (this.#byClaims) {
      const lockout = this.#checkLockout(read, need);
      if (lockout !== null) return lockout;
      // A path with claims needs its own: one template may fail with a value that another has applied.
      const claiming = this.#reads.filter(({ path }) => latest === undefined || path === read.path);
      const applied = yield* this.#findProof(read, need, claiming, (one) => this.#appliedBy(one));
      if (applied !== undefined) return { type: 'applied', read: applied };
      if (latest !== undefined && 'failed' in latest) {
        const failed = extended(
          { ...NO_ANSWERS, sentVersion: latest.failed, sameSince: latest.failed },
          sameReads,
        );
        const claimer = sameReads.find(({ claims }) => claims?.latest === latest) ?? read;
        if (this.#has(failed, claimer, need)) return { type: 'failed', read: claimer, step: latest.step };
      }
      // Until the guest claims a later version, it may still be applying the change.
      if (latest !== undefined && claimedVersion(latest) >= need.until)
        return missed(
          read,
          need,
          sameReads.map((one) => this.#appliedBy(one)),
        );
    }
    const sent = yield* this.#findProof(read, need, this.#notReplacedBy(read), (one) => one);
    if (sent === undefined) return missed(read, need, sameReads);
    if (!this.#byClaims) return { type: 'sent', read: sent };
    const reason = latest
      ? `the guest last reported a result for version ${claimedVersion(latest)}`
      : 'the guest has never reported an applied version for this path';
    return { type: 'unapplied', read, reason };
  }

  /** A version that takes a guest's access away is never applied: a script would empty its files, and report a success. */
  #checkLockout(read: SeenRequest, need: Need): CheckResult | null {
    const { before, after, now, wasUnbound } = this.#accessOf(this.#clientOf(read));
    const { path } = read;
    if (wasUnbound) return null;
    // A guest reads its boot files once, and has nothing to keep up to date.
    if (
      bootAt(before, path) !== null ||
      findLockout(before, path) !== null ||
      findLockout(after, path) === null
    )
      return null;
    const reason = findLockout(now, path);
    return reason === null ? missed(read, need, []) : { type: 'lockedOut', read, reason };
  }

  /** Finds one of the `candidates` whose `versionsOf` prove that the guest has what `read` needs. */
  *#findProof(
    read: SeenRequest,
    need: Need,
    candidates: readonly SeenRequest[],
    versionsOf: (read: SeenRequest) => AnswerVersions,
  ): Steps<SeenRequest | undefined> {
    const client = this.#clientOf(read);
    const proofs = candidates.filter((one) => this.#has(versionsOf(one), one, need));
    const whole = proofs.find((one) => this.#includes(one, client, read.path));
    const access = this.#accessOf(client);
    const isConstant = access.before === access.after && access.after === access.now;
    if (whole !== undefined || proofs.length === 0 || !isConstant) return whole;
    return (yield* this.#goal.isShownIn(this.#scopesOf(proofs), access, read.path)) ? proofs[0] : undefined;
  }

  /** Whether one of these responses has a needed version. Those before `read.since` went to an earlier owner of the address. */
  #has({ sentVersion, sameSince, earlierVersions }: AnswerVersions, read: SeenRequest, need: Need): boolean {
    const { branch, scan } = this.#goal;
    const from = Math.max(need.from, read.since);
    // A version that is newer than the scan may have overwritten the change.
    const until = branch === null ? Math.min(need.until, scan.version + 1) : need.until;
    return (
      (sentVersion >= from && Math.max(sameSince, from) < until) ||
      earlierVersions.some((version) => version >= from && version < until)
    );
  }

  /** Whether the response to `other` includes all that `client` gets at `path`. */
  #includes(other: SeenRequest, client: string, path: string): boolean {
    const { now } = this.#accessOf(client);
    const isAbove = isAtOrBelow(path, other.path) && !isDocument(now, path) && !isDocument(now, other.path);
    if (other.path !== path && !isAbove) return false;
    const effects = this.#goal.scan.view.effects();
    const sender = this.#clientOf(other);
    return sender === client || isSameGrant(effects.grant(sender), effects.grant(client));
  }

  /** Returns what these reads show. If an entitlement has changed, only what it showed throughout is certain. */
  #scopesOf(reads: readonly SeenRequest[]): QueryScope[] {
    return reads.flatMap((read) => {
      const { now, last } = this.#accessOf(this.#clientOf(read));
      return isDocument(now, read.path) || read.sentVersion < last ? [] : scopeOf(now, read.path);
    });
  }

  /** Returns the versions that the guest has applied for a read. A later claim at another node can revert some. */
  #appliedBy(read: SeenRequest): AnswerVersions {
    const { claims } = read;
    if (claims === null) return NO_ANSWERS;
    const sameReads = this.#sameReadsAs(read);
    const later = sameReads.flatMap((one) =>
      one.claims !== null && one.claims.time - one.uncertaintyMs > claims.time + 1 ? one.claims.latest : [],
    );
    const applied = later.reduce<AnswerVersions>(appliedAfter, claims);
    return [claims.latest, ...later].every((claim) => 'applied' in claim)
      ? extended(applied, sameReads)
      : applied;
  }

  /** If a lagging node has served the read with an older state, earlier responses to the same address no longer count. */
  #notReplacedBy({
    status,
    kind,
    open,
    sentVersion,
    time,
    uncertaintyMs,
    client,
  }: SeenRequest): readonly SeenRequest[] {
    // The time of a refusal, or of the end of a stream, is not that of the last state that was sent.
    const showedState = open > 0 || (kind !== 'stream' && (status === 200 || status === 404));
    if (!showedState || sentVersion === 0 || sentVersion >= this.#goal.timeline.version) return this.#reads;
    return this.#reads.filter(
      (one) => one.client !== client || one.open > 0 || one.time + 1 >= time - uncertaintyMs,
    );
  }

  /** Returns the reads of the same path at all nodes, including those from addresses that this address has replaced. */
  #sameReadsAs(read: SeenRequest): SeenRequest[] {
    return this.#reads.filter(
      (one) => one.path === read.path && this.#clientOf(one) === this.#clientOf(read),
    );
  }

  #clientOf({ client }: SeenRequest): string {
    return successorOf(this.#machine, client);
  }

  #accessOf(client: string): ClientAccess {
    return this.#access.getOrInsertComputed(client, () => this.#goal.access.of(this.#machine, client));
  }
}

/** A claim also holds for the later versions at which the response was still the same. */
function extended(claimed: AnswerVersions, sameReads: readonly SeenRequest[]): AnswerVersions {
  const { sentVersion: version } = claimed;
  const ends = sameReads.map(({ sameSince, sentVersion }) =>
    version > 0 && sameSince <= version ? sentVersion : 0,
  );
  return { ...claimed, sentVersion: Math.max(version, ...ends) };
}

/** A node keeps the versions of only the last few responses, so it may have forgotten the one with the change. */
function missed(read: SeenRequest, { from, until }: Need, known: readonly AnswerVersions[]): CheckResult {
  if (until === Infinity) return { type: 'behind', read };
  if (
    !known.some(({ earlierVersions: kept }) => kept.length === MAX_EARLIER_VERSIONS && (kept[0] ?? 0) > from)
  )
    return { type: 'superseded', read, laterVersion: until };
  const reason = 'the guest was sent a later version, and the request log no longer has its earlier versions';
  return { type: 'unknown', read, reason, laterVersion: until };
}

function findLockout(entitlement: Entitlement, path: string): string | null {
  const access = guestAccessOf(entitlement, path);
  if (access === 'none') return 'it has neither a mapping nor rules';
  if (access !== 'forbidden') return null;
  return entitlement.mapping === null ? 'it has no mapping' : 'its rules hide every target of its mapping';
}
