import { mkdirSync } from 'node:fs';
import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { addressOf, hostOf, nameOf, register } from '../../../examples/learner-capacity/fleet.ts';
import { launchChromium } from '../../console/chromium.ts';
import { reservePorts } from '../../harness/ports.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { median } from '../cells.mjs';
import { startNode, statusOf, untilReady } from '../cluster.mjs';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';

const HOSTS = 100_000;
const REPEATS = 5;
const TENANTS = 50;
/** One in this many hosts needs a session token, and sends none. */
const REFUSED_EVERY = 100;
/** A refusal counts after five seconds. */
const SETTLE_MS = 6000;
const CONNECTIONS = 16;
const PROBE_MS = 10_000;
const PATIENCE_MS = 120_000;

const describe = (n: number) => ({
  ...hostOf(n),
  tenant: `team-${n % TENANTS}`,
  ...(n % REFUSED_EVERY === 0 && { session: 'required' }),
});

interface Task {
  readonly name: string;
  /** The page at which the user begins, and a selector that shows that it is ready. */
  readonly start: readonly [fragment: string, ready: string];
  /** The user's last action. Its event starts the clock. */
  readonly act: (page: Page, host: number) => Promise<void>;
  /** Elements with these texts stop the clock. */
  readonly shows: (host: number, hosts: number) => readonly (readonly [selector: string, text: string])[];
}

const search = (name: string, queryOf: (host: number) => string): Task => ({
  name,
  start: ['#/hosts', 'tbody tr'],
  act: (page, host) => page.getByLabel('Search hosts').fill(queryOf(host)),
  shows: (host) => [['[aria-busy=false] tbody tr:first-child th', nameOf(host)]],
});

const filter = (label: string, option: string, first: number, selector: string, text: string): Task => ({
  name: `filter the hosts by ${label.toLowerCase()}`,
  start: ['#/hosts', 'tbody tr'],
  act: async (page) => void (await page.getByLabel(label, { exact: true }).selectOption(option)),
  shows: () => [
    ['.filters .button', 'Clear'],
    ['[aria-busy=false] tbody tr:first-child th', nameOf(first)],
    [`[aria-busy=false] tbody tr:last-child ${selector}`, text],
  ],
});

const TASKS: readonly Task[] = [
  {
    name: 'open the first page',
    start: ['#/data/clusters', '.detail tbody tr'],
    act: (page) => page.getByRole('link', { name: 'Guests' }).click(),
    shows: (_, hosts) => [['.by-network td', hosts.toLocaleString('en')]],
  },
  {
    name: 'the same, with its counts',
    start: ['#/data/clusters', '.detail tbody tr'],
    act: (page) => page.getByRole('link', { name: 'Guests' }).click(),
    shows: (_, hosts) => [['.by-network .bad', Math.ceil(hosts / REFUSED_EVERY).toLocaleString('en')]],
  },
  filter('State', 'refused', 0, '.badge', 'refused'),
  filter('Tenant', 'team-1', 1, 'td a', 'team-1'),
  {
    name: 'sort the hosts by address',
    start: ['#/hosts?sort=address', 'tbody tr'],
    act: (page) => page.getByRole('link', { name: 'Addresses' }).click(),
    shows: (_, hosts) => [['tbody tr:first-child th', nameOf(hosts - 1)]],
  },
  {
    name: 'open the branch of all hosts',
    start: ['#/data/clusters', '.detail tbody tr'],
    act: (page) => page.getByRole('treeitem', { name: 'nodes' }).click(),
    shows: () => [
      ['[role=treeitem]', nameOf(0)],
      ['.detail th', `${nameOf(0)}/hostname`],
    ],
  },
  {
    name: 'open the overview of the hosts',
    start: ['#/data/clusters', '.detail tbody tr'],
    act: (page) => page.getByRole('link', { name: 'Hosts', exact: true }).click(),
    shows: () => [
      ['tbody th', nameOf(0)],
      ['td.asked .badge', '401'],
    ],
  },
  search('find a host by name', nameOf),
  search('find a host by a part of its name', (host) => nameOf(host).slice(2).toUpperCase()),
  search('find a host by address', addressOf),
];

/** Measures the web console in Chromium, against one node. Each measurement has a newly loaded page and follows a write. */
export async function measureConsole({
  dir,
  passes,
  scale,
}: {
  readonly dir: string;
  readonly passes: number;
  readonly scale: number;
}): Promise<void> {
  mkdirSync(dir, { recursive: true });
  const hosts = Math.ceil(HOSTS * scale);
  const [metadata, manage, cluster] = await reservePorts(3);
  const node = { id: 1, metadata, manage, cluster, dir, child: null };
  const url = `http://127.0.0.1:${manage}`;
  const browser = await launchChromium();
  const rows: { readonly name: string; readonly times: number[] }[] = [];
  const agent = new http.Agent({ keepAlive: true, maxSockets: CONNECTIONS });
  const guests = { agent, port: metadata };
  const delays: string[][] = [];
  try {
    startNode(node);
    await untilReady(node);
    await waitUntil(async () => (await statusOf(`${url}/v1/hosts`)) === 200, 'the feature level');
    await register(url, { from: 0, count: hosts }, describe);
    await askAll(guests, hosts);
    await sleep(SETTLE_MS);
    const start = performance.now();
    await statusOf(`${url}/v1/states`);
    rows.push({ name: 'the first count, without a browser', times: [performance.now() - start] });
    delays.push(['alone', ...(await probe(guests, PROBE_MS * scale))]);
    delays.push(['while the node counts', ...(await probe(guests, PROBE_MS * scale, `${url}/v1/states`))]);
    const sorted = `${url}/v1/roster?sort=address&order=desc&limit=50`;
    delays.push(['while the node sorts', ...(await probe(guests, PROBE_MS * scale, sorted))]);
    const page = await browser.newPage();
    // A busy machine gives slow figures, and no failure.
    page.setDefaultTimeout(PATIENCE_MS);
    for (const task of TASKS) {
      const times: number[] = [];
      for (let i = 0; i < passes * REPEATS; i += 1) {
        const host = hosts - 1 - ((i * 7919) % Math.ceil(hosts / 2));
        // The write keeps the node from answering out of its cache.
        await register(url, { from: host, count: 1 }, describe);
        await page.goto('about:blank');
        await page.goto(`${url}/console/${task.start[0]}`);
        times.push(await measure(page, task, { host, hosts }));
      }
      rows.push({ name: task.name, times });
    }
  } finally {
    agent.destroy();
    await browser.close();
    await end(node.child, 'SIGTERM');
  }
  printTable(
    [`the console with ${hosts} hosts: ms`, 'median', 'slowest'],
    rows.map(({ name, times }) => [name, digits(median(times), 0), digits(Math.max(...times), 0)]),
  );
  printTable(["a guest's read: ms", 'median', '99 %', 'slowest'], delays);
}

interface Guests {
  readonly agent: http.Agent;
  readonly port: number | undefined;
}

function ask({ agent, port }: Guests, host: number): Promise<void> {
  const options = {
    agent,
    port,
    host: '127.0.0.1',
    path: '/self/node/ip',
    headers: { 'X-Forwarded-For': addressOf(host) },
  };
  const expected = host % REFUSED_EVERY === 0 ? 401 : 200;
  return new Promise((resolve, reject) => {
    http
      .get(options, (response) => {
        if (response.statusCode !== expected) reject(new Error(`${nameOf(host)} got ${response.statusCode}`));
        response.resume().on('end', resolve);
      })
      .on('error', reject);
  });
}

async function askAll(guests: Guests, hosts: number): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < hosts) await ask(guests, next++);
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, work));
}

/** One guest reads each millisecond, while another client asks for `counted`, with pauses of 100 ms. */
async function probe(guests: Guests, durationMs: number, counted?: string): Promise<string[]> {
  const until = performance.now() + durationMs;
  const times: number[] = [];
  const read = async (): Promise<void> => {
    do {
      const start = performance.now();
      await ask(guests, 1);
      times.push(performance.now() - start);
      await sleep(1);
    } while (performance.now() < until);
  };
  const count = async (): Promise<void> => {
    for (; counted !== undefined && performance.now() < until; await sleep(100)) await statusOf(counted);
  };
  await Promise.all([read(), count()]);
  times.sort((a, b) => a - b);
  return [0.5, 0.99, 1].map((share) => digits(times[Math.ceil(share * times.length) - 1] ?? 0, 1));
}

/** The time from the user's event to the end of the frame that shows the result, by the page's own clock. */
async function measure(
  page: Page,
  { start, act, shows }: Task,
  { host, hosts }: Readonly<Record<'host' | 'hosts', number>>,
): Promise<number> {
  await page.locator(start[1]).first().waitFor();
  await page.evaluate(`void (window.measured = new Promise((resolve) => {
    const isShown = () => ${JSON.stringify(shows(host, hosts))}.every(([selector, text]) =>
      [...document.querySelectorAll(selector)].some((one) => one.textContent === text));
    const follow = ({ timeStamp }) => {
      const check = () => (isShown() ? setTimeout(() => resolve(performance.now() - timeStamp)) : requestAnimationFrame(check));
      requestAnimationFrame(check);
    };
    for (const type of ['click', 'input']) addEventListener(type, follow, { capture: true, once: true });
  }))`);
  await act(page, host);
  return page.evaluate<number>('window.measured');
}
