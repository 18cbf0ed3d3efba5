import dns, { type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';

// Resolves the names of nodes in such a way that slow or dead DNS does not prevent a connection.
//
// A lookup runs in the thread pool that also runs each fsync, and cannot be canceled. libuv gives lookups at most half of
// the threads. Only one lookup of a name runs at a time, so that retries do not build a queue for those threads.

/** After this time of a lookup, the last known addresses are used. The lookup continues for later connections. */
const PATIENCE_MS = 300;
/** An address of this age is as good as a new response, which may also come from a cache. */
const FRESH_MS = 10_000;
/** Each address but the last gets this much time to connect. The default of Node.js is too short for distant sites. */
const ATTEMPT_MS = 500;
/** How long each name server may take to confirm that a name is unknown. */
const CONFIRMATION_MS = 1000;
const MAX_NAMES = 1024;
/** A client may probe all of its nodes at once. */
const MAX_NODES_PER_NAME = 256;

interface Name {
  known: { readonly addresses: LookupAddress[]; readonly at: number; readonly wasSlow: boolean } | null;
  pending: { readonly result: Promise<LookupAddress[]>; readonly since: number } | null;
}

/** The least recently used name comes first. */
const names = new Map<string, Name>();

export interface LookupOptions {
  /** How long to wait for a name without usable addresses. */
  readonly timeoutMs: number;
  /** Whether a credential goes to a server that has not proved its identity. An old address may have a new owner. */
  readonly needsFreshAddress?: boolean;
  /** One of the results of `nodeAddresses`. While the name has this address, the others of its family are not tried. */
  readonly address?: string | undefined;
}

/** Returns the options with which `net.connect` or `http.request` resolves a name, and tries all of its addresses. */
export function lookupOptions(options: LookupOptions) {
  const lookup: LookupFunction = (host, { hints = 0 }, callback) =>
    void resolve(host, hints, options).then(
      (addresses) => process.nextTick(callback, null, narrow(addresses, options.address)),
      (error) => process.nextTick(callback, error, []),
    );
  return { lookup, autoSelectFamily: true, autoSelectFamilyAttemptTimeout: ATTEMPT_MS };
}

/**
 * Returns one address for each node behind a name. A node often has both an IPv4 and an IPv6 address, so the result has
 * only the family with more addresses, or else the one that the system prefers.
 */
export async function nodeAddresses(host: string, options: LookupOptions): Promise<string[]> {
  const found = await resolve(host, dns.ADDRCONFIG, options);
  const [largest = []] = [...new Set(found.map(({ family }) => family))]
    .map((family) => [...new Set(found.filter((one) => one.family === family).map(({ address }) => address))])
    .sort((a, b) => b.length - a.length);
  return largest.slice(0, MAX_NODES_PER_NAME);
}

/** The other family remains as a fallback, because this machine may have no route for the chosen one. */
function narrow(addresses: LookupAddress[], chosen: string | undefined): LookupAddress[] {
  const own = addresses.find(({ address }) => address === chosen);
  return own === undefined ? addresses : [own, ...addresses.filter(({ family }) => family !== own.family)];
}

async function resolve(host: string, hints: number, options: LookupOptions): Promise<LookupAddress[]> {
  const name = names.get(host) ?? { known: null, pending: null };
  names.delete(host);
  if (names.set(host, name).size > MAX_NAMES) names.delete(names.keys().next().value ?? host);
  const { known } = name;
  const now = performance.now();
  const isFresh = known !== null && now - known.at <= FRESH_MS;
  // Another slow lookup would only occupy a thread, and delay the exit of a short-lived program.
  if (isFresh && known.wasSlow) return known.addresses;
  name.pending ??= { result: query(name, host, hints), since: now };
  const { pending } = name;
  const fallback = known && (isFresh || !options.needsFreshAddress) ? known.addresses : null;
  const waitMs = fallback ? Math.max(0, pending.since + PATIENCE_MS - now) : options.timeoutMs;
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise((resolve, reject) => {
      pending.result.then(resolve, reject);
      timer = setTimeout(() => {
        const message = `the DNS lookup of ${host} took longer than ${options.timeoutMs} ms`;
        reject(Object.assign(new Error(message), { code: 'EAI_AGAIN' }));
      }, waitMs).unref();
    });
  } catch (error) {
    if (fallback === null || name.known === null) throw error;
    return fallback;
  } finally {
    clearTimeout(timer);
  }
}

async function query(name: Name, host: string, hints: number): Promise<LookupAddress[]> {
  const since = performance.now();
  try {
    const addresses = await new Promise<LookupAddress[]>((resolve, reject) =>
      dns.lookup(host, { all: true, hints }, (error, found) => (error ? reject(error) : resolve(found))),
    );
    const at = performance.now();
    name.known = { addresses, at, wasSlow: at - since > PATIENCE_MS };
    return addresses;
  } catch (error) {
    if (name.known !== null && isUnknownName(error) && (await isDeleted(host))) name.known = null;
    throw error;
  } finally {
    name.pending = null;
  }
}

/**
 * Whether a name server confirms that the name has no address. The system's resolver reports only the result of its last
 * source, so with `hosts: files dns myhostname`, an outage of DNS looks like an unknown name.
 */
function isDeleted(host: string): Promise<boolean> {
  const resolver = new dns.promises.Resolver({ timeout: CONFIRMATION_MS, tries: 1 });
  return resolver.resolve4(host).then(() => false, isUnknownName);
}

function isUnknownName(error: unknown): boolean {
  return ['ENOTFOUND', 'ENODATA'].includes(Object(error).code);
}
