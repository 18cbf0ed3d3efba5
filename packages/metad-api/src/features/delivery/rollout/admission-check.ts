import { isMacClient, networkNameOf } from '@metad/kv-store/internal';
import { STATUS_OF } from '../../../core/http/problem.ts';
import type { Steps } from '../../../core/steps.ts';
import { readPolicy, type SessionPolicy } from '../../sessions/policy.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { Admission, type Guest } from '../scan/admission.ts';
import type { DeliveryResult } from './delivery-check.ts';
import { clientsOf, type Machine, successorOf } from './machine.ts';
import type { Past } from './past.ts';
import { at, findEnd } from './timeline.ts';

/**
 * What a version does to the admission of a guest. `stricter`: some way of sending requests (through a proxy, through OpenStack
 * Neutron, or without a session token) is no longer served. `looser`: no way is lost, and a new one is served.
 */
export type AdmissionEffect = 'stricter' | 'looser';

/**
 * Checks the rollout of a version that changes which requests the metadata port admits: by session modes, a network's
 * proxies, or Neutron. For example, a version makes session tokens required. A host whose last read had no token is
 * then behind, until it reads with a token.
 *
 * The request log has the proxy of each read, and whether it had a session token. This class evaluates both under the
 * settings before and after the version, with the `Admission` that previews use.
 */
export class AdmissionCheck {
  /** The hosts whose session mode the version has changed. */
  readonly hosts: ReadonlySet<string>;
  /** The networks whose settings the version has changed. */
  readonly #networks: ReadonlySet<string>;
  readonly #past: Past;
  readonly #policy: SessionPolicy;
  readonly #before: Admission;
  readonly #after: Admission;
  readonly #present: Admission;

  constructor(past: Past) {
    const { timeline, scan } = past;
    const changed = (kind: 'session' | 'network') =>
      new Set(
        [...timeline.rows(kind)].flatMap(([name, changes]) =>
          timeline.isChangedByVersion(changes) ? name : [],
        ),
      );
    this.hosts = changed('session');
    this.#networks = changed('network');
    this.#past = past;
    this.#policy = readPolicy(scan.view);
    this.#before = this.#admissionAt(timeline.version - 1);
    this.#after = this.#admissionAt(timeline.version);
    this.#present = this.#admissionAt(scan.version);
  }

  /**
   * Whether the version may have changed settings of the cluster or of a network. These concern guests besides `hosts`.
   */
  get changesSharedSettings(): boolean {
    return this.#past.timeline.isSettingsOnly || this.#networks.size > 0;
  }

  /** Whether the version may concern this client or range through the settings of sessions or of its network. */
  mayConcern(client: string): boolean {
    return this.#past.timeline.isSettingsOnly || this.#networks.has(networkNameOf(client));
  }

  /** Returns the strictest effect of the version on any address of a machine, or null if it has none. */
  effectOn(machine: Machine): AdmissionEffect | null {
    if (!this.changesSharedSettings && this.hosts.size === 0) return null;
    const effects = clientsOf(machine).map((client) => this.effectOnGuest({ client, host: machine.name }));
    return effects.includes('stricter') ? 'stricter' : effects.includes('looser') ? 'looser' : null;
  }

  /** Returns the effect of the version on one guest, or null if it has none. `guest.client` may be a range. */
  effectOnGuest(guest: Guest): AdmissionEffect | null {
    const [waysBefore, waysAfter] = [this.#before, this.#after].map((admission) => {
      const { proxies, neutron } = admission.network(networkNameOf(guest.client));
      const needsToken = admission.modeOf(guest) === 'required';
      // The session settings have no history. So assume that a version that changed only settings has introduced the
      // need for a token.
      const servesWithoutToken =
        !needsToken || (admission === this.#before && this.#past.timeline.isSettingsOnly);
      // A NIC sends requests only through a gateway.
      const relays = isMacClient(guest.client) ? [] : [...proxies, ...(neutron ? ['through Neutron'] : [])];
      return [...relays, ...(servesWithoutToken ? ['without a token'] : [])];
    });
    if (waysBefore?.some((way) => !waysAfter?.includes(way))) return 'stricter';
    return waysAfter?.some((way) => !waysBefore?.includes(way)) ? 'looser' : null;
  }

  /**
   * Checks the recent reads of a machine (a host, or an address without one) on which the version has an effect. The
   * machine is behind if the version refuses its way of sending requests, or if the version lets it in and it has not been
   * served since.
   */
  evaluate(machine: Machine, reads: readonly SeenRequest[]): DeliveryResult {
    const checked = new Set<string>();
    let proof: SeenRequest | null = null;
    for (const read of reads.toSorted((a, b) => b.time - a.time || b.version - a.version)) {
      const client = successorOf(machine, read.client);
      if (checked.has(client + read.path)) continue;
      checked.add(client + read.path);
      const delivery = this.#evaluateRead({ client, host: machine.name }, read);
      if (delivery.type === 'sent') proof ??= read;
      else if (delivery.type !== 'none') return delivery;
    }
    return proof === null ? { type: 'none' } : { type: 'sent', read: proof };
  }

  /**
   * Checks one read, by what the version does to its token and proxy:
   * - Nothing: the read is treated as `sent` if it was served at the version or later.
   * - It locks the read out, or it lets the read in and the guest has not been served since: the guest is `behind`. If
   *   a later version has reversed that effect, the guest is `superseded`.
   */
  #evaluateRead(guest: Guest, read: SeenRequest): DeliveryResult {
    const { timeline, scan } = this.#past;
    const { tokenAndProxy, status, sentVersion } = read;
    const got401 = status === STATUS_OF.unauthorized && read.open === 0;
    const resultIfAdmitted: DeliveryResult =
      sentVersion >= timeline.version ? { type: 'sent', read } : { type: 'none' };
    const refuses = (admission: Admission): boolean => admission.refusal(guest, tokenAndProxy) !== null;
    const wasRefused = !timeline.isSettingsOnly && refuses(this.#before);
    const isLockedOut = !wasRefused && refuses(this.#after);
    const isLetIn = wasRefused && !refuses(this.#after);
    // `Admission` takes any session token for valid, but the real one may not be. So a real 401 puts the guest behind
    // even if the settings admit the read.
    if (!isLockedOut && !isLetIn) return got401 && !wasRefused ? { type: 'behind', read } : resultIfAdmitted;
    if (isLetIn && resultIfAdmitted.type === 'sent') return resultIfAdmitted;
    const stillHolds = (version: number): boolean => refuses(this.#admissionAt(version)) === isLockedOut;
    const reason = this.#present.refusal(guest, tokenAndProxy);
    if ((reason !== null) === isLockedOut) return { type: 'behind', read, ...(reason && { reason }) };
    const findLater = (): Steps<number> => findEnd(timeline.version, scan.version, stillHolds);
    return { type: 'superseded', read, findLater };
  }

  #admissionAt(version: number): Admission {
    const { entitlements } = this.#past;
    return new Admission({
      policy: this.#policy,
      record: (kind, name) => entitlements.recordAt(kind, name, at(version)),
    });
  }
}
