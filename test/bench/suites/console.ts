import { mkdirSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { addressOf, nameOf, register } from '../../../examples/learner-capacity/fleet.ts';
import { launchChromium } from '../../console/chromium.ts';
import { reservePorts } from '../../harness/ports.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { median } from '../cells.mjs';
import { startNode, statusOf, untilReady } from '../cluster.mjs';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';

const HOSTS = 100_000;
const REPEATS = 5;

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

const TASKS: readonly Task[] = [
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
    shows: (_, hosts) => [
      ['.counts strong', hosts.toLocaleString('en')],
      ['tbody th', nameOf(0)],
      ['td.asked', 'never'],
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
  try {
    startNode(node);
    await untilReady(node);
    await waitUntil(async () => (await statusOf(`${url}/v1/hosts`)) === 200, 'the feature level');
    await register(url, { from: 0, count: hosts });
    const page = await browser.newPage();
    for (const task of TASKS) {
      const times: number[] = [];
      for (let i = 0; i < passes * REPEATS; i += 1) {
        const host = hosts - 1 - ((i * 7919) % Math.ceil(hosts / 2));
        // The write keeps the node from answering out of its cache.
        await register(url, { from: host, count: 1 });
        await page.goto('about:blank');
        await page.goto(`${url}/console/${task.start[0]}`);
        times.push(await measure(page, task, { host, hosts }));
      }
      rows.push({ name: task.name, times });
    }
  } finally {
    await browser.close();
    await end(node.child, 'SIGTERM');
  }
  printTable(
    [`the console with ${hosts} hosts: ms`, 'median', 'slowest'],
    rows.map(({ name, times }) => [name, digits(median(times), 0), digits(Math.max(...times), 0)]),
  );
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
