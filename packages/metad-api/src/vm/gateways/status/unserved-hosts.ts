import type { StateView } from '@metad/kv-store/internal';
import { hostsWithUuid } from '@metad/kv-store/internal/vm';
import { inNetwork } from '../../../core/http/client-name.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../../core/steps.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { GatewayContacts, GatewayEndpoint } from './gateway-contacts.ts';
import type { GatewayReport, UnservedNic } from './gateway-report.ts';

interface Owner {
  readonly name: string;
  readonly addresses: readonly string[];
}

/**
 * Finds the hosts whose VM runs on a hypervisor, but has no served NIC, as after its network was withdrawn. Their requests
 * never reach a node, so only the gateways' reports show that.
 */
export class UnservedHosts {
  readonly #feed: ChangeFeed;
  readonly #gateways: GatewayContacts;
  readonly #owners = new WeakMap<GatewayEndpoint, readonly Owner[]>();
  /** The report for which `#owners` is up to date. */
  #lookedUp = new WeakMap<GatewayEndpoint, GatewayReport | null>();

  constructor(feed: ChangeFeed, gateways: GatewayContacts) {
    this.#feed = feed;
    this.#gateways = gateways;
    const forget = (): void => {
      this.#lookedUp = new WeakMap();
    };
    feed.listen(forget, ['owner']);
  }

  /** Looks up the hosts of the unserved NICs of each gateway, unless neither its report nor any host has changed. */
  *update(): Steps<void> {
    const meter = new StepMeter();
    for (const endpoint of [...this.#gateways.endpoints.values()].flat()) {
      const [{ report }, lookedUp] = [endpoint, this.#lookedUp];
      if (lookedUp.get(endpoint) === report) continue;
      const owners: Owner[] = [];
      for (const nic of report?.body.unserved ?? []) {
        if (!this.#feed.isLive) return;
        const found = this.#feed.read((view) => ownersOf(view, nic));
        owners.push(...found);
        if (meter.shouldYieldAfter((1 + 2 * found.length) * QUERY_COST)) yield;
      }
      this.#owners.set(endpoint, owners);
      // If a host has changed meanwhile, the next update repeats the lookup.
      if (lookedUp === this.#lookedUp) lookedUp.set(endpoint, report);
      else this.#lookedUp.delete(endpoint);
    }
  }

  /** Lists the hosts that the last update has found at these endpoints, unless some gateway serves them now. */
  at(endpoints: readonly GatewayEndpoint[]): string[] {
    return endpoints
      .flatMap((one) => (this.#gateways.isRecent(one.confirmedAt) && this.#owners.get(one)) || [])
      .filter(({ addresses }) => this.#gateways.find(addresses).length === 0)
      .map(({ name }) => name);
  }
}

/** If the gateway does not know the NIC's network, a host in any network may be that of its VM. */
function ownersOf(view: StateView, { mac, uuid, network, pinnedNetwork }: UnservedNic): Owner[] {
  const [registry, known] = [view.registry(), network || pinnedNetwork];
  return (known ? [inNetwork(mac, known)] : registry.clientsWithMac(mac))
    .flatMap((client) => registry.binding(client)?.host ?? [])
    .concat(uuid ? hostsWithUuid(registry, uuid) : [])
    .map((name) => ({ name, addresses: registry.host(name)?.addresses ?? [] }));
}
