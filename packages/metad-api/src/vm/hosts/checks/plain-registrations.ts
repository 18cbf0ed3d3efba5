import type { Operations, Version } from '@metad/kv-store';
import { TENANT_RULE_LEVEL } from '@metad/kv-store/internal';
import {
  dataPathOf,
  firstGrantOf,
  type HostRecord,
  hostsToRegister,
  type PutHost,
  reachOf,
} from '@metad/kv-store/internal/vm';
import { nextTurn } from '../../../core/scheduler.ts';
import { QUERY_COST, StepMeter } from '../../../core/steps.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { RecordCache } from '../../records/record-cache.ts';

/** Any other field, such as a profile, a MAC address or a boot file, belongs to a feature that has a review. */
const PLAIN_FIELDS: ReadonlySet<string> = new Set<keyof PutHost>([
  'type',
  'name',
  'creates',
  'takesOver',
  'addresses',
  'networks',
  'tenant',
  'mapping',
  'rules',
]);

const confirmedRecords = new WeakMap<Operations[number], HostRecord>();

/** Returns the record that this operation has created, if it was part of a plain registration. */
export function confirmedRecordOf(operation: Operations[number]): HostRecord | undefined {
  return confirmedRecords.get(operation);
}

/**
 * Recognizes the writes that only add plain hosts, of which no review can refuse or warn. A host is plain if it has only
 * addresses, a tenant, data, and a grant without wildcards that leads to no other host or profile.
 * write.registration.test.ts compares such writes with fully reviewed ones.
 */
export class PlainRegistrations {
  readonly #feed: ChangeFeed;
  readonly #hasRanges: RecordCache<boolean>;

  constructor(feed: ChangeFeed) {
    this.#feed = feed;
    this.#hasRanges = new RecordCache({
      feed,
      // The cache stores no entry that takes more than half of it.
      maxEntries: 2,
      changedBy: [],
      isClearedBy: ({ type }) => type === 'network',
      load: (view) => view.registry().has('range'),
    });
  }

  /** Returns the hosts of a plain registration, or null for any other write. */
  find(operations: Operations): readonly PutHost[] | null {
    const hosts = hostsToRegister(operations);
    if (hosts === null || !hosts.every(isPlain)) return null;
    // Below this level, the review checks the tenants in place of the state machine.
    return this.#feed.read((view) =>
      view.featureLevel() >= TENANT_RULE_LEVEL &&
      hosts.every(({ name }) => !view.registry().seemsToHave('host', name))
        ? hosts
        : null,
    );
  }

  /**
   * Whether the applied write needs no warnings. It may need some if a host existed after all, because this node lagged,
   * or if an address has left a range.
   */
  async confirm(hosts: readonly PutHost[], version: Version): Promise<boolean> {
    if (this.#hasRanges.get('')) return false;
    const meter = new StepMeter();
    for (const host of hosts) {
      const record = this.#feed.read((view) => view.effects().registeredBy(host.name, version));
      if (record === null) return false;
      confirmedRecords.set(host, record);
      if (meter.shouldYieldAfter(2 * QUERY_COST)) await nextTurn();
    }
    return true;
  }
}

function isPlain(host: PutHost): boolean {
  for (const field in host)
    if (!PLAIN_FIELDS.has(field) && host[field as keyof PutHost] !== undefined) return false;
  const own = dataPathOf(host.name);
  return (
    !host.rules?.some(({ path }) => path.includes('*')) &&
    reachOf(firstGrantOf(host)).every(([, target]) => target === own)
  );
}
