// A fleet in which each host has its own response: 12 values of its own, 20 shared ones, and two rules.

export const SHARED_PATH = '/clusters/shop';

export const SHARED_VALUES: Readonly<Record<string, string>> = Object.fromEntries(
  Array.from({ length: 20 }, (_, i) => [`setting-${i}`, `value-${i}.shop.internal`]),
);

const HOSTS_PER_WRITE = 250;

export interface FleetHost {
  readonly addresses: readonly string[];
  readonly mapping: Readonly<Record<string, string | readonly string[]>>;
  readonly rules: readonly { readonly path: string; readonly mode: 0 | 1 }[];
  readonly data: Readonly<Record<string, string>>;
  readonly cloudInit?: Readonly<Record<string, string>>;
}

export function nameOf(n: number): string {
  return `host-${n}`;
}

export function addressOf(n: number): string {
  return `10.${n >> 16}.${(n >> 8) & 255}.${n & 255}`;
}

/** The body of `PUT /v1/hosts/NAME`. */
export function hostOf(n: number): FleetHost {
  const own = `/nodes/${nameOf(n)}`;
  const hex = n.toString(16).padStart(6, '0');
  return {
    addresses: [addressOf(n)],
    mapping: { node: own, cluster: SHARED_PATH },
    rules: [own, SHARED_PATH].map((path) => ({ path, mode: 1 })),
    data: {
      hostname: `${nameOf(n)}.shop.internal`,
      ip: addressOf(n),
      mac: `52:54:00${hex.replace(/../g, ':$&')}`,
      serial: `7f3c1e52-90ab-4cde-8123-000000${hex}`,
      role: n % 3 === 0 ? 'db' : 'web',
      zone: `zone-${n % 4}`,
      rack: `rack-${n % 500}`,
      image: 'debian-13-generic',
      cores: String(2 << (n % 4)),
      memory: `${4 << (n % 4)}GiB`,
      owner: `team-${n % 50}`,
      key: `k${hex}-5d41402abc4b2a76b9719d91`,
    },
  };
}

/** Numbers of hosts. */
export interface Block {
  readonly from: number;
  readonly count: number;
}

export function* batchesOf({ from, count }: Block, size = HOSTS_PER_WRITE): Generator<number[]> {
  for (let done = 0; done < count; done += size)
    yield Array.from({ length: Math.min(size, count - done) }, (_, i) => from + done + i);
}

/** Registers hosts through the manage port at `url`. The shared values come with host 0. */
export async function register(url: string, hosts: Block, describe = hostOf): Promise<void> {
  if (hosts.from === 0) await send('PUT', `${url}/v1/data${SHARED_PATH}`, SHARED_VALUES);
  for (const numbers of batchesOf(hosts)) {
    const operations = numbers.map((n) => ({ put: `/v1/hosts/${nameOf(n)}`, value: describe(n) }));
    await send('POST', `${url}/v1/batch`, { do: operations });
  }
}

export async function send(method: string, url: string, document: unknown): Promise<void> {
  const response = await fetch(url, { method, body: JSON.stringify(document) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${url}: ${response.status} ${text.slice(0, 300)}`);
}
