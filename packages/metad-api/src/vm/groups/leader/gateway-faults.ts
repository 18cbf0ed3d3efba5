import type { Clock } from '../../../core/wait/deadlines.ts';
import { type GatewayContacts, PROBE_INTERVAL_MS } from '../../gateways/status/gateway-contacts.ts';
import type { GatewayWatch } from '../../gateways/status/gateway-watch.ts';

/** A gateway is treated as lost after this time without contact. */
const SILENCE_MS = 2 * PROBE_INTERVAL_MS;
/** How long the responses of the members about the gateways are used. */
const VALID_MS = 3000;
/** The loss of a gateway is known after this time at the latest. */
const DETECTION_MS = SILENCE_MS + PROBE_INTERVAL_MS;

export interface GatewayFaultParts {
  readonly clock: Clock;
  readonly gatewayWatch: Pick<GatewayWatch, 'findCutOff'>;
  readonly gatewayContacts: Pick<GatewayContacts, 'find'>;
  readonly onError: (error: unknown) => void;
}

/** Tells whether a gateway may be the reason why a member is silent. It queries the nodes only while one is silent. */
export class GatewayFaults {
  readonly #parts: GatewayFaultParts;
  #last: { readonly at: number; readonly explain: Awaited<ReturnType<GatewayWatch['findCutOff']>> } | null =
    null;
  #isQuerying = false;

  constructor(parts: GatewayFaultParts) {
    this.#parts = parts;
  }

  /** `waitMs` is how much longer than its time to live the member must be silent, if no fault is known. */
  of(host: string, macs: readonly string[]): { readonly fault: string | null; readonly waitMs: number } {
    const { clock, gatewayContacts } = this.#parts;
    if (macs.length === 0) return { fault: null, waitMs: 0 };
    if (this.#last === null || clock.now() - this.#last.at > VALID_MS) {
      this.#query();
      return { fault: null, waitMs: Infinity };
    }
    // If the gateway has reported that the VM has stopped, it was working after the VM's last report.
    const waitMs = gatewayContacts.find(macs).length > 0 ? DETECTION_MS : 0;
    return { fault: this.#last.explain(host, macs), waitMs };
  }

  #query(): void {
    if (this.#isQuerying) return;
    const { clock, gatewayWatch, onError } = this.#parts;
    this.#isQuerying = true;
    // The caller has an open read transaction.
    Promise.resolve()
      .then(() => gatewayWatch.findCutOff(SILENCE_MS))
      .then((explain) => {
        this.#last = { at: clock.now(), explain };
      }, onError)
      .finally(() => {
        this.#isQuerying = false;
      });
  }
}
