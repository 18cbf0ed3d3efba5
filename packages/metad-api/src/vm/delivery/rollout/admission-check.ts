import { isMacClient, networkNameOf } from '@metad/kv-store/internal';
import { STATUS_OF } from '../../../core/http/problem.ts';
import { readPolicy } from '../../sessions/policy.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { Admission, type Guest } from '../scan/admission.ts';
import type { Goal } from './goal.ts';
import { clientsOf, type Machine, successorOf } from './machine.ts';
import { type CheckResult, NONE, strongestOf } from './machine-check.ts';
import type { Side, Timeline } from './timeline.ts';

/**
 * What a version does to the admission of a guest. `stricter`: some way of sending requests (through a proxy, through OpenStack
 * Neutron, or without a session token) is no longer served. `looser`: no way is lost, and a new one is served.
 */
export type AdmissionEffect = 'stricter' | 'looser';

/**
 * Checks the rollout of a version that changes which requests the metadata port admits: by session modes, a network's
 * proxies, or Neutron. For example, a version makes session tokens required. A host whose last read had no token is
 * then behind, until it reads with a token.
 */
export class AdmissionCheck {
  /** The hosts whose session mode the version has changed. */
  readonly hosts: ReadonlySet<string>;
  /** The networks whose settings the version has changed. */
  readonly #networks: ReadonlySet<string>;
  readonly #timeline: Timeline;
  readonly #before: Admission;
  readonly #after: Admission;
  readonly #now: Admission;

  constructor({ timeline, scan }: Goal) {
    this.hosts = new Set(timeline.changedBy('session'));
    this.#networks = new Set(timeline.changedBy('network'));
    this.#timeline = timeline;
    const policy = readPolicy(scan.view);
    const at = (side: Side) =>
      new Admission({ policy, record: (kind, name) => timeline.record(kind, name, side) });
    [this.#before, this.#after, this.#now] = [at('before'), at('after'), at('now')];
  }

  /**
   * Whether the version may have changed settings of the cluster or of a network. These concern guests besides `hosts`.
   */
  get changesSharedSettings(): boolean {
    return this.#timeline.isSettingsOnly || this.#networks.size > 0;
  }

  /** Whether the version may concern this client or range through the settings of sessions or of its network. */
  mayConcern(client: string): boolean {
    return this.#timeline.isSettingsOnly || this.#networks.has(networkNameOf(client));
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
      const servesWithoutToken = !needsToken || (admission === this.#before && this.#timeline.isSettingsOnly);
      // A NIC sends requests only through a gateway.
      const relays = isMacClient(guest.client) ? [] : [...proxies, ...(neutron ? ['through Neutron'] : [])];
      return [...relays, ...(servesWithoutToken ? ['without a token'] : [])];
    });
    if (waysBefore?.some((way) => !waysAfter?.includes(way))) return 'stricter';
    return waysAfter?.some((way) => !waysBefore?.includes(way)) ? 'looser' : null;
  }

  /** Checks the newest read of each path, for a machine on which the version has an effect. */
  evaluate(machine: Machine, reads: readonly SeenRequest[]): CheckResult {
    const oldestFirst = reads.toSorted((a, b) => a.time - b.time || a.version - b.version);
    const newest = new Map(oldestFirst.map((read) => [successorOf(machine, read.client) + read.path, read]));
    const guestOf = ({ client }: SeenRequest) => ({
      client: successorOf(machine, client),
      host: machine.name,
    });
    return strongestOf([...newest.values()].map((read) => this.#evaluateRead(guestOf(read), read)));
  }

  /**
   * The guest is behind if the version refuses its token or proxy, or if the version lets it in and it has not been served
   * since. If a later version has reversed that effect, the guest is superseded.
   */
  #evaluateRead(guest: Guest, read: SeenRequest): CheckResult {
    const timeline = this.#timeline;
    const { tokenAndProxy, status, sentVersion } = read;
    const isServed = sentVersion >= timeline.version;
    const wasRefused = !timeline.isSettingsOnly && this.#before.refusal(guest, tokenAndProxy) !== null;
    const isRefused = this.#after.refusal(guest, tokenAndProxy) !== null;
    // `Admission` takes any session token for valid, but the real one may not be.
    if (!wasRefused && !isRefused && status === STATUS_OF.unauthorized && read.open === 0)
      return { type: 'behind', read };
    if (wasRefused === isRefused || (wasRefused && isServed)) return isServed ? { type: 'sent', read } : NONE;
    const reason = this.#now.refusal(guest, tokenAndProxy);
    const rows = [
      timeline.rows('network').get(networkNameOf(guest.client)),
      timeline.rows('session').get(guest.host ?? ''),
    ];
    const laterVersion = Math.min(...rows.map((row) => row?.next ?? Infinity));
    return (reason !== null) === isRefused
      ? { type: 'behind', read, reason }
      : { type: 'superseded', read, laterVersion };
  }
}
