import { networkNameOf } from '@metad/kv-store/internal';
import { STATUS_OF } from '../../http/problem.ts';
import { readPolicy, type SessionPolicy } from '../../sessions/policy.ts';
import type { Steps } from '../../steps.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { Admission, type Guest } from '../scan/admission.ts';
import type { DeliveryResult } from './delivery-check.ts';
import { clientsOf, type Machine, successorOf } from './machine.ts';
import type { Past } from './past.ts';
import { at, findEnd } from './timeline.ts';

/**
 * What a version does to the admission of a guest. `stricter`: some way of asking (through a proxy, through Neutron, or
 * without a token) is no longer served. `looser`: no way is lost, and a new one is served.
 */
export type AdmissionEffect = 'stricter' | 'looser';

/**
 * Checks a version that changes who is served: by session modes, a network's proxies, or Neutron. It evaluates the
 * token and the proxy of each recorded read under the settings before and after the version, with the `Admission` that
 * previews use.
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
      new Set([...timeline.rows(kind)].flatMap(([name, changes]) => (timeline.isOwn(changes) ? name : [])));
    this.hosts = changed('session');
    this.#networks = changed('network');
    this.#past = past;
    this.#policy = readPolicy(scan.view);
    this.#before = this.#admissionAt(timeline.version - 1);
    this.#after = this.#admissionAt(timeline.version);
    this.#present = this.#admissionAt(scan.version);
  }

  /** Whether the version may concern guests besides `hosts`. */
  get isWide(): boolean {
    return this.#past.timeline.isSettingsOnly || this.#networks.size > 0;
  }

  /** Whether the version may concern this client or range through the settings of sessions or of its network. */
  mayConcern(client: string): boolean {
    return this.#past.timeline.isSettingsOnly || this.#networks.has(networkNameOf(client));
  }

  /** Returns the strictest effect of the version on any address of a machine, or null if it has none. */
  effectOn(machine: Machine): AdmissionEffect | null {
    if (!this.isWide && this.hosts.size === 0) return null;
    const effects = clientsOf(machine).map((client) => this.effectOnGuest({ client, host: machine.name }));
    return effects.includes('stricter') ? 'stricter' : effects.includes('looser') ? 'looser' : null;
  }

  /** Returns the effect of the version on one guest, or null if it has none. `guest.client` may be a range. */
  effectOnGuest(guest: Guest): AdmissionEffect | null {
    const [was, is] = [this.#before, this.#after].map((admission) => {
      const { proxies, neutron } = admission.network(networkNameOf(guest.client));
      const needsToken = admission.modeOf(guest) === 'required';
      // The session settings have no history. So assume that a version that changed only settings has introduced the
      // need for a token.
      const isOpen = !needsToken || (admission === this.#before && this.#past.timeline.isSettingsOnly);
      return [...proxies, ...(neutron ? ['through Neutron'] : []), ...(isOpen ? ['without a token'] : [])];
    });
    if (was?.some((way) => !is?.includes(way))) return 'stricter';
    return is?.some((way) => !was?.includes(way)) ? 'looser' : null;
  }

  /**
   * Checks the active reads of a machine on which the version has an effect. It is behind if the version refuses the
   * way in which it asks, or if the version lets it in and it has not been served since.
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

  #evaluateRead(guest: Guest, read: SeenRequest): DeliveryResult {
    const { timeline, scan } = this.#past;
    const { tokenAndProxy, status, sentVersion, node } = read;
    const isRefused = status === STATUS_OF.unauthorized && read.open === 0;
    const served: DeliveryResult =
      sentVersion >= timeline.version ? { type: 'sent', read } : { type: 'none' };
    if (tokenAndProxy === null) {
      if (isRefused || served.type === 'sent') return isRefused ? { type: 'behind', read } : served;
      return { type: 'unknown', read, reason: `node ${node} does not tell how it asks; upgrade that node` };
    }
    const refuses = (admission: Admission): boolean => admission.refusal(guest, tokenAndProxy) !== null;
    const wasRefused = !timeline.isSettingsOnly && refuses(this.#before);
    const isLockedOut = !wasRefused && refuses(this.#after);
    const isLetIn = wasRefused && !refuses(this.#after);
    // `Admission` takes any token for valid. So a real 401 still puts the guest behind: its token may be invalid.
    if (!isLockedOut && !isLetIn) return isRefused && !wasRefused ? { type: 'behind', read } : served;
    if (isLetIn && served.type === 'sent') return served;
    const stillHolds = (version: number): boolean => refuses(this.#admissionAt(version)) === isLockedOut;
    const reason = this.#present.refusal(guest, tokenAndProxy);
    if ((reason !== null) === isLockedOut) return { type: 'behind', read, ...(reason && { reason }) };
    const findLater = (): Steps<number> => findEnd(timeline.version, scan.version, stillHolds);
    return { type: 'superseded', read, findLater };
  }

  #admissionAt(version: number): Admission {
    const { profiles } = this.#past;
    return new Admission({
      policy: this.#policy,
      record: (kind, name) => profiles.recordAt(kind, name, at(version)),
    });
  }
}
