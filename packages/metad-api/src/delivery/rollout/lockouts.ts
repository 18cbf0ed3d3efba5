import { networkNameOf } from '@metad/kv-store/internal';
import { STATUS_OF } from '../../http/problem.ts';
import { readPolicy, type SessionPolicy } from '../../sessions/policy.ts';
import type { Steps } from '../../steps.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { Admission, type Guest } from '../scan/admission.ts';
import type { Delivery } from './delivery-check.ts';
import { clientsOf, type Machine, successorOf } from './machine.ts';
import type { Past } from './past.ts';
import { at, findEnd } from './timeline.ts';

/** What a version does to the admission of a guest. `stricter`: some way of asking is no longer served. */
export type Effect = 'stricter' | 'looser';

/** Judges a version that changes who is served: by session modes, a network's proxies, or Neutron. */
export class Lockouts {
  /** Those whose session mode the version has changed. */
  readonly hosts: ReadonlySet<string>;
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
    return this.#past.timeline.isOfSettings || this.#networks.size > 0;
  }

  /** The same for one client or range. */
  mayConcern(client: string): boolean {
    return this.#past.timeline.isOfSettings || this.#networks.has(networkNameOf(client));
  }

  effectOn(machine: Machine): Effect | null {
    if (!this.isWide && this.hosts.size === 0) return null;
    const effects = clientsOf(machine).map((client) => this.effectOnGuest({ client, host: machine.name }));
    return effects.includes('stricter') ? 'stricter' : effects.includes('looser') ? 'looser' : null;
  }

  /** `client` may be a range. */
  effectOnGuest(guest: Guest): Effect | null {
    const [was, is] = [this.#before, this.#after].map((admission) => {
      const { proxies, neutron } = admission.network(networkNameOf(guest.client));
      const needsToken = admission.modeOf(guest) === 'required';
      // The session settings have no history. So they may have required what is required now.
      const isOpen = !needsToken || (admission === this.#before && this.#past.timeline.isOfSettings);
      return [...proxies, ...(neutron ? ['through Neutron'] : []), ...(isOpen ? ['without a token'] : [])];
    });
    if (was?.some((way) => !is?.includes(way))) return 'stricter';
    return is?.some((way) => !was?.includes(way)) ? 'looser' : null;
  }

  /** For a machine on which the version has an effect. `reads` are the active ones. */
  judge(machine: Machine, reads: readonly SeenRequest[]): Delivery {
    const judged = new Set<string>();
    let proof: SeenRequest | null = null;
    for (const read of reads.toSorted((a, b) => b.time - a.time || b.version - a.version)) {
      const client = successorOf(machine, read.client);
      if (judged.has(client + read.path)) continue;
      judged.add(client + read.path);
      const delivery = this.#judgeRead({ client, host: machine.name }, read);
      if (delivery.type === 'sent') proof ??= read;
      else if (delivery.type !== 'none') return delivery;
    }
    return proof === null ? { type: 'none' } : { type: 'sent', read: proof };
  }

  #judgeRead(guest: Guest, read: SeenRequest): Delivery {
    const { timeline, scan } = this.#past;
    const { manner, status, sentVersion, node } = read;
    const isRefused = status === STATUS_OF.unauthorized && read.open === 0;
    const served: Delivery = sentVersion >= timeline.version ? { type: 'sent', read } : { type: 'none' };
    if (manner === null) {
      if (isRefused || served.type === 'sent') return isRefused ? { type: 'behind', read } : served;
      return { type: 'unknown', read, reason: `node ${node} does not tell how it asks; upgrade that node` };
    }
    const refuses = (admission: Admission): boolean => admission.refusal(guest, manner) !== null;
    const wasRefused = !timeline.isOfSettings && refuses(this.#before);
    const isLockedOut = !wasRefused && refuses(this.#after);
    const isLetIn = wasRefused && !refuses(this.#after);
    // A token counts as valid, so a refusal can still tell of one that is not.
    if (!isLockedOut && !isLetIn) return isRefused && !wasRefused ? { type: 'behind', read } : served;
    if (isLetIn && served.type === 'sent') return served;
    const stands = (version: number): boolean => refuses(this.#admissionAt(version)) === isLockedOut;
    const reason = this.#present.refusal(guest, manner);
    if ((reason !== null) === isLockedOut) return { type: 'behind', read, ...(reason && { reason }) };
    const findLater = (): Steps<number> => findEnd(timeline.version, scan.version, stands);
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
