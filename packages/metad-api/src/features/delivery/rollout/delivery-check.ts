import { isAtOrBelow, ROOT } from '@metad/kv-store/internal';
import type { Steps } from '../../../core/steps.ts';
import { type Entitlement, NO_ENTITLEMENT } from '../../../core/view/entitlements.ts';
import { SELF } from '../../../core/view/mapping.ts';
import { scopeOf } from '../../../core/view/scope.ts';
import { MAX_EARLIER_VERSIONS } from '../../request-log/client-record.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { overlaps } from '../readers/candidates.ts';
import { ENTITLEMENT_LOAD_COST } from '../scan/scans.ts';
import type { ComparedRequest } from './compared-request.ts';
import { clientsOf, type Machine, successorOf } from './machine.ts';
import { isDocument, type Past, type PastRequest } from './past.ts';
import { showsDifference } from './shown-difference.ts';
import { at, findEnd, type Moment } from './timeline.ts';
import type { Difference, Transition } from './transition.ts';
import type { VersionChange } from './version-change.ts';

/** What the known reads of a machine prove. */
export type DeliveryResult =
  /** The response to this read has changed, and the change was not sent. */
  | { readonly type: 'behind'; readonly read: SeenRequest; readonly reason?: string }
  /** Like `behind`, and a later version has replaced the change. `findLater` finds that version, which is costly. */
  | { readonly type: 'superseded'; readonly read: SeenRequest; findLater(): Steps<number> }
  /** The machine may have been sent the change, but the logs or the history can't tell. */
  | {
      readonly type: 'unknown';
      readonly read: SeenRequest;
      readonly reason: string;
      findLater?(): Steps<number>;
    }
  /** No active read is missing a change, and this read was sent one. */
  | { readonly type: 'sent'; readonly read: SeenRequest }
  /** No active read is missing a change, and no read was sent one. */
  | { readonly type: 'none' };

/** One response that a machine was sent for a read, with the version of the state that it showed. */
interface SentResponse extends PastRequest {
  readonly read: SeenRequest;
  readonly version: number;
}

/** A request of one address, with the transition across which its response is compared. */
interface RequestCase {
  readonly client: string;
  readonly request: ComparedRequest;
  readonly transition: Transition;
}

/**
 * A difference that was not sent. If `difference` is null, the request is certainly behind, and nothing has replaced
 * the change.
 */
type MissedChange = RequestCase & { readonly difference: Difference | null };

/** The documents at these paths together contain all that the boot files give to any cloud-init data source. */
const BOOT_PATHS = [
  '/nocloud/user-data',
  '/nocloud/vendor-data',
  '/nocloud/meta-data',
  '/nocloud/network-config',
  '/openstack/latest/meta_data.json',
  '/openstack/latest/network_data.json',
  '/latest/meta-data/local-ipv4',
  '/latest/meta-data/ipv6',
];

/**
 * Checks whether one machine (a host, or an address without one) was sent the changes of "the version", which is the
 * version whose rollout is checked. Each *read* of the machine is its latest request for one path at one node.
 *
 * For example, version 41 sets `/roles/web/release` to 2, and the machine's mapping shows that value in `/self`. The
 * machine read `/self` at version 40, so the content of that read has one *difference*. Any response that shows the 2
 * proves delivery: for any path, to any address of the machine, from any node.
 * - A response for `/self` at version 41 or later settles it, if no later version has touched the value. This is the
 *   usual case, and no value is read. Only otherwise are the old and the new response compared.
 * - A response for `/roles/web/release` at version 45 qualifies too, if the value was still 2.
 * - A response with a later value, such as 3, does not qualify. The machine is then superseded.
 *
 * The version may also change an *entitlement*: the mapping, rules and boot files of an address.
 */
export class DeliveryCheck {
  readonly #change: VersionChange;
  readonly #past: Past;
  readonly #machine: Machine;
  /** Newest first. */
  readonly #reads: readonly SeenRequest[];
  /** The entitlements of the addresses whose entitlement is the same throughout the timeline. */
  readonly #constantEntitlements = new Map<string, Entitlement>();
  #responses: readonly SentResponse[] | null = null;
  /** A read that was sent a difference. */
  #proof: SeenRequest | null = null;

  constructor(change: VersionChange, machine: Machine, reads: readonly SeenRequest[]) {
    this.#change = change;
    this.#past = change.past;
    this.#machine = machine;
    this.#reads = reads.toSorted((a, b) => b.time - a.time);
  }

  /**
   * Checks all reads of the machine. Only an active (open or recent) read can put the machine behind, but any read can
   * prove delivery.
   */
  *evaluate(isActive: (read: SeenRequest) => boolean): Steps<DeliveryResult> {
    const checked = new Set<string>();
    for (const read of this.#reads) {
      const client = successorOf(this.#machine, read.client);
      const isReadActive = isActive(read);
      const key = `${isReadActive} ${client}${read.path}`;
      if (checked.has(key)) continue;
      checked.add(key);
      const miss = yield* this.#findMiss(client, read.path, this.#responsesThatCount(read));
      if (miss !== null && isReadActive) return yield* this.#explain(miss, read);
    }
    return this.#proof === null ? { type: 'none' } : { type: 'sent', read: this.#proof };
  }

  /** Whether the machine was sent every change that it can see. Then no lost request can put it behind. */
  *hasAllChanges(): Steps<boolean> {
    const { hasUnknownChanges } = this.#past.timeline;
    for (const client of clientsOf(this.#machine)) {
      const cases = this.#casesOf(client, ROOT);
      if (!hasUnknownChanges && (yield* this.#hasEveryLeaf(cases))) continue;
      const hasBoot = cases.some(({ request }) => request.before.boot ?? request.after.boot);
      // If the changes are not known, all that can be required is a response for `/self`, the usual request.
      for (const path of hasUnknownChanges ? [SELF] : hasBoot ? [ROOT, ...BOOT_PATHS] : [ROOT])
        if ((yield* this.#findMiss(client, path, this.#allResponses())) !== null) return false;
    }
    return true;
  }

  /**
   * Proves `hasAllChanges` for most hosts at a fraction of its cost. It applies if there is only one case, the entitlement is
   * unchanged, and no mapping key merges several paths (has *layers*). Then the differences in any response are just the
   * changed leaves. False means only that this proof fails.
   */
  *#hasEveryLeaf([only, other]: readonly RequestCase[]): Steps<boolean> {
    if (only === undefined || other !== undefined) return false;
    const { request, transition } = only;
    const { access, mapping } = request.after;
    const hasLayers = mapping?.some(({ targets }) => targets.length > 1);
    if (
      request.before !== request.after ||
      access === null ||
      hasLayers ||
      !transition.isUntouchedSince(request)
    )
      return false;
    if (this.#past.scan.meter.shouldYieldAfter(ENTITLEMENT_LOAD_COST)) yield;
    const scopes = this.#allResponses()
      .filter(({ entitlement, path }) => entitlement === request.after && !isDocument(entitlement, path))
      .map(({ entitlement, path }) => scopeOf(entitlement, path));
    return !(yield* transition.leaves.some(access, ROOT, (leaf) => !scopes.some((one) => one.shows(leaf))));
  }

  /**
   * Whether the machine can see a change of the version. A value that its layers shadow does not count here: that
   * concerns the machine only if it requests the value's own path.
   */
  *isConcerned(): Steps<boolean> {
    const cases = clientsOf(this.#machine).flatMap((client) => this.#casesOf(client, SELF));
    for (const { request, transition } of cases) {
      const { before, after } = request;
      if (before !== after || (yield* transition.wouldEndLongPoll(request))) return true;
      const scope = scopeOf(after, SELF);
      const isUnmapped = (leaf: string): boolean => !scope.merges(leaf);
      if (after.access && (yield* transition.leaves.some(after.access, ROOT, isUnmapped))) return true;
    }
    return false;
  }

  /** Finds a difference in the content at `path` that none of the responses shows. Returns null if all were sent. */
  *#findMiss(client: string, path: string, responses: readonly SentResponse[]): Steps<MissedChange | null> {
    if (this.#past.scan.meter.shouldYieldAfter(ENTITLEMENT_LOAD_COST)) yield;
    for (const wholeCase of this.#casesOf(client, path)) {
      const { request, transition } = wholeCase;
      // Most versions change only data, and most hosts repeat their request. Then one response covers the whole
      // request, and it need not be split into parts.
      const hasSameEntitlement = request.before === request.after;
      if (hasSameEntitlement && !(yield* transition.wouldEndLongPoll(request))) continue;
      const isSent =
        hasSameEntitlement &&
        this.#findIntactResponse(wholeCase, responsesCovering(request, responses)) !== undefined;
      for (const part of isSent ? [request] : yield* transition.partsOf(request)) {
        const miss = yield* this.#findMissIn({ client, request: part, transition }, responses);
        if (miss !== null) return miss;
      }
    }
    return null;
  }

  /**
   * Like `#findMiss`, for one part of a request. Two shortcuts need no values: an intact response proves delivery, and
   * a machine without any response since the version is behind. Otherwise each difference is sought in the responses.
   */
  *#findMissIn(part: RequestCase, responses: readonly SentResponse[]): Steps<MissedChange | null> {
    const { client, request, transition } = part;
    const coveringResponses = responsesCovering(request, responses);
    const intactResponse = this.#findIntactResponse(part, coveringResponses);
    // The version would end a long poll for this part. That is treated as a change of the response, except for a cloud-init
    // document: its long poll ends with each change of the files from which it is generated, even if its text stays.
    const countsAsChanged = !isDocument(request.after, request.path) || this.#past.timeline.hasUnknownChanges;
    if (countsAsChanged) this.#proof ??= coveringResponses[0]?.read ?? null;
    if (countsAsChanged && intactResponse !== undefined) return null;
    if (
      countsAsChanged &&
      responses.length === 0 &&
      this.#constantEntitlements.has(client) &&
      transition.isUntouchedSince(request)
    )
      return { ...part, difference: null };
    let miss: MissedChange | null = null;
    const check = this;
    yield* transition.someDifference(request, coveringResponses[0]?.moment, function* (difference) {
      const response = intactResponse ?? (yield* check.#findResponse(difference, part, responses));
      if (response === undefined) miss = { ...part, difference };
      else check.#proof ??= response.read;
      return response === undefined;
    });
    return miss;
  }

  /**
   * Finds an *intact* response: one that covers the whole request, and has the version's changes as the version left
   * them. Any covering response is intact if no later version has touched those changes. Otherwise only a response of
   * the version itself is.
   */
  #findIntactResponse(
    { request, transition }: RequestCase,
    coveringResponses: readonly SentResponse[],
  ): SentResponse | undefined {
    if (coveringResponses.length === 0 || transition.isUntouchedSince(request)) return coveringResponses[0];
    const isOfVersion = ({ version }: SentResponse): boolean => version === this.#past.timeline.version;
    return transition === this.#change.asWritten ? coveringResponses.find(isOfVersion) : undefined;
  }

  *#findResponse(
    difference: Difference,
    part: RequestCase,
    responses: readonly SentResponse[],
  ): Steps<SentResponse | undefined> {
    for (const response of responses)
      if (yield* showsDifference(this.#past, response, difference, part)) return response;
    return undefined;
  }

  /**
   * Decides what a missed change means for the machine:
   * - `behind`: the present response still has the change, so the machine can get it by repeating the request.
   * - `superseded`: a later version has replaced the change.
   * - `unknown`: the machine was sent a later version that can't be compared, or its node may have forgotten the
   *   response that had the change.
   */
  *#explain(miss: MissedChange, read: SeenRequest): Steps<DeliveryResult> {
    const { client, request, difference } = miss;
    const { timeline, scan } = this.#past;
    const related = this.#reads.filter(({ path }) => overlaps(path, request.path));
    const unknown = (reason: string): DeliveryResult => ({ type: 'unknown', read, reason });
    if (related.some(({ sentVersion }) => sentVersion >= timeline.laterUnknownVersion))
      return unknown(
        `the history does not record what the later version ${timeline.laterUnknownVersion} changed`,
      );
    if (
      difference?.type === 'unknown' &&
      this.#allResponses().some(({ path }) => isAtOrBelow(request.path, path))
    )
      return unknown(
        'the guest was sent a later version, and it is unknown whether that response included this change',
      );
    if (difference?.type !== 'value') return { type: 'behind', read };
    // Later data or a later entitlement may have replaced the change. First vary only the data, and keep the request's
    // entitlement. That order matters for a host that was created after the version: it had no entitlement at the versions
    // before its creation, so the second search could blame one of those versions.
    for (const entitlementAt of [
      () => request.after,
      (moment: Moment) => this.#entitlementAt(client, moment),
    ]) {
      const showsAt = (version: number): Steps<boolean> =>
        showsDifference(
          this.#past,
          { path: request.path, entitlement: entitlementAt(at(version)), moment: at(version) },
          difference,
          miss,
        );
      if (yield* showsAt(scan.version)) continue;
      const findLater = () => findEnd(timeline.version, scan.version, showsAt);
      const incompleteRead = related.find((one) => mayHaveHad(one, timeline.version));
      if (incompleteRead === undefined) return { type: 'superseded', read, findLater };
      const reason = `the guest was sent a later version, and node ${incompleteRead.node} no longer records which earlier versions it sent`;
      return { type: 'unknown', read, reason, findLater };
    }
    return { type: 'behind', read };
  }

  /**
   * Returns the cases to check for a request: the version as it was written, and also its effect on the present state
   * if the entitlement or the data have changed since.
   */
  #casesOf(client: string, path: string): RequestCase[] {
    const { asWritten, asOfNow, moments } = this.#change;
    const { entitlements, timeline } = this.#past;
    const after = this.#entitlementAt(client, asWritten.after);
    const isNewAddress =
      !entitlements.hasAddress(this.#machine, client, timeline.version - 1) &&
      entitlements.hasAddress(this.#machine, client, timeline.version);
    const before = this.#entitlementAt(client, moments.before);
    // Before the version gave it this address, the machine may have sent a request from it as an unknown client, or as the
    // guest of a range.
    const entitlementsBefore = isNewAddress
      ? new Set([NO_ENTITLEMENT, entitlements.ofRange(client, moments.before), before])
      : [before];
    const cases = [...entitlementsBefore].map((one) => ({
      client,
      transition: asWritten,
      request: { path, before: one, after },
    }));
    if (timeline.hasUnknownChanges) return cases;
    const present = this.#entitlementAt(client, moments.present);
    const seesLaterChanges = (): boolean =>
      [present, before].some((entitlement) =>
        scopeOf(entitlement, path).interests.some((branch) => this.#past.data.changedLater.mayBeIn(branch)),
      );
    if (present !== after || (!this.#past.data.changedLater.isEmpty && seesLaterChanges())) {
      const request = { path, before: this.#entitlementAt(client, moments.reverted), after: present };
      for (const transition of asOfNow) cases.push({ client, transition, request });
    }
    return cases;
  }

  #entitlementAt(client: string, moment: Moment): Entitlement {
    const { entitlements } = this.#past;
    const entitlement =
      this.#constantEntitlements.get(client) ?? entitlements.entitlementAt(this.#machine, client, moment);
    if (entitlements.hasConstantEntitlement(this.#machine, client))
      this.#constantEntitlements.set(client, entitlement);
    return entitlement;
  }

  /** Returns the responses that the machine was sent at the version or later, those of the newest read first. */
  #allResponses(): readonly SentResponse[] {
    if (this.#responses !== null) return this.#responses;
    const { timeline, entitlements, scan } = this.#past;
    // A response after the version `last` proves nothing: it is newer than the scan, or follows a version whose changes
    // are not known.
    const last = Math.min(scan.version, timeline.laterUnknownVersion - 1);
    const responses: SentResponse[] = [];
    for (const read of this.#reads) {
      const { client, path, sentVersion, sameSince, earlierVersions } = read;
      // The last response was the same from `sameSince` to `sentVersion`, so it is treated as sent at each version between.
      // Take the two of those versions that are nearest to the checked version and to `last`.
      const ends = [timeline.version, last].map((end) => Math.max(sameSince, Math.min(sentVersion, end)));
      for (const version of new Set(ends.concat(earlierVersions))) {
        if (version < Math.max(timeline.version, read.since) || version > last) continue;
        if (!entitlements.hasAddress(this.#machine, client, version)) continue;
        const moment = at(version);
        responses.push({ read, version, path, moment, entitlement: this.#entitlementAt(client, moment) });
      }
    }
    this.#responses = responses;
    return responses;
  }

  /**
   * Returns the responses that still apply for a read. If a lagging node has served the read with a state from before
   * the version, the guest has gone back to that state. Then earlier responses to the same address are ignored.
   */
  #responsesThatCount(read: SeenRequest): readonly SentResponse[] {
    const { status, kind, open, sentVersion, time, uncertaintyMs, client } = read;
    // The time of a refusal, or of the end of a stream, is not that of the last state that was sent.
    const showedState = open > 0 || (kind !== 'stream' && (status === 200 || status === 404));
    if (!showedState || sentVersion === 0 || sentVersion >= this.#past.timeline.version)
      return this.#allResponses();
    const mayBeLater = (other: SeenRequest): boolean =>
      other.client !== client || other.open > 0 || other.time + 1 >= time - uncertaintyMs;
    return this.#allResponses().filter((response) => mayBeLater(response.read));
  }
}

/** Returns the responses that include all content that a request reads, under the same entitlement. */
function responsesCovering(
  { path, after }: ComparedRequest,
  responses: readonly SentResponse[],
): SentResponse[] {
  const covers = (response: SentResponse): boolean =>
    response.path === path ||
    (isAtOrBelow(path, response.path) && !isDocument(after, path) && !isDocument(after, response.path));
  return responses.filter((response) => response.entitlement === after && covers(response));
}

/**
 * Whether the node may have sent a response at this version or a little later, and no longer lists it. A node keeps the
 * versions of only the last few different responses.
 */
function mayHaveHad({ earlierVersions: kept }: SeenRequest, version: number): boolean {
  return kept.length === MAX_EARLIER_VERSIONS && (kept[0] ?? 0) > version;
}
