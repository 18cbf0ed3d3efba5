import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { METADCTL } from '../../harness/script-process.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { residentMib, urlOf } from '../fleet/servers.ts';
import { digits, printTable } from '../report.mjs';
import { commandsOf, methodsOf, routesOf } from '../scaling/operations.ts';
import { GUEST, type Site, startSite } from '../scaling/site.ts';

interface Cost {
  readonly ms: number;
  readonly mib: number;
}

interface Operation {
  readonly name: string;
  /** Prepares the input, and returns the call to measure. The call may return the cost of a process that it ran. */
  prepare(): Promise<() => Promise<Cost | undefined>>;
}

const FACTOR = 10;
/** Smaller costs are noise, so ratios are calculated from at least these. */
const FLOOR: Cost = { ms: 5, mib: 8 };
const REPORT_USAGE = `data:text/javascript,process.on('exit',()=>console.error('\\n'+JSON.stringify(process.resourceUsage())))`;

/** Runs each operation on a usual input and on one ten times as large, and lists the operations that it has no input for. */
export async function measureScaling({ dir, scale, passes, only = '' }: SuiteOptions): Promise<void> {
  const sites = [
    await startSite(join(dir, 'usual'), 1, scale),
    await startSite(join(dir, 'large'), FACTOR, scale),
  ] as const;
  const startUp = await metadctl(sites[0], '--version');
  const [usual, large] = [operationsOf(sites[0], startUp), operationsOf(sites[1], startUp)];
  const rows: { readonly ratio: number; readonly cells: string[] }[] = [];
  for (const [i, operation] of usual.entries()) {
    if (!operation.name.includes(only)) continue;
    try {
      const [a, b] = [
        await measure(sites[0], operation, passes),
        await measure(sites[1], large[i] ?? operation, passes),
      ];
      const [ratio, memory] = [b.ms / Math.max(a.ms, FLOOR.ms), b.mib / Math.max(a.mib, FLOOR.mib)];
      rows.push({
        ratio,
        cells: [operation.name, ...[a.ms, b.ms, ratio, a.mib, b.mib, memory].map((one) => digits(one, 1))],
      });
    } catch (error) {
      console.log(`first failure of ${operation.name}: ${String(error).slice(0, 400)}\n`);
    }
  }
  const cells = rows.sort((a, b) => b.ratio - a.ratio).map((row) => row.cells);
  printTable(['ten times the input', 'CPU ms', 'large', 'ratio', 'MiB', 'large', 'ratio'], cells);
  const missing = allOperations(sites[0]).filter((one) => !usual.some(({ name }) => isInstance(name, one)));
  console.log(`Not measured: ${missing.join(', ')}\n`);
  for (const { client, manage } of sites) for (const one of [client, manage]) one.close();
}

/** Returns the mean CPU time of the node and the client together, and the largest growth of their resident memory. */
async function measure(site: Site, { prepare }: Operation, passes: number): Promise<Cost> {
  let [ms, mib] = [0, 0];
  for (let pass = 0; pass < passes; pass += 1) {
    site.run += 1;
    const call = await prepare();
    await site.clock.untilIdle();
    // This resets the peak of the node's resident memory.
    writeFileSync(`/proc/${site.node.child.pid}/clear_refs`, '5');
    const [nodeMs, nodeMib, own, ownBytes] = [
      site.clock.ms(),
      residentMib(site.node).now,
      process.cpuUsage(),
      process.memoryUsage.rss(),
    ];
    const ofProcess = await call();
    const { user, system } = process.cpuUsage(own);
    const client = ofProcess ?? {
      ms: (user + system) / 1000,
      mib: (process.memoryUsage.rss() - ownBytes) / 2 ** 20,
    };
    await site.clock.untilIdle();
    ms += (site.clock.ms() - nodeMs + Math.max(0, client.ms)) / passes;
    mib = Math.max(mib, residentMib(site.node).peak - nodeMib + Math.max(0, client.mib));
  }
  return { ms, mib };
}

function operationsOf(site: Site, startUp: Cost): Operation[] {
  const withInput = (
    entry: string | readonly [string, () => unknown],
    run: (line: string, input: unknown) => Promise<Cost | undefined>,
  ): Operation => {
    const [name, inputOf] = typeof entry === 'string' ? [entry] : entry;
    return { name, prepare: async () => run.bind(null, name, await inputOf?.()) };
  };
  const request = async (line: string, body: unknown): Promise<undefined> => {
    const [port = '', method = '', path = ''] = line.split(' ');
    const headers = port === 'metadata' ? { 'X-Forwarded-For': GUEST } : {};
    const sent = /PUT|POST|PATCH/.test(method) ? JSON.stringify(body ?? {}) : null;
    const response = await fetch(urlOf(Object(site.node)[port]) + path, { method, headers, body: sent });
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
    await response.arrayBuffer();
  };
  const command = async (line: string, last: unknown): Promise<Cost> => {
    const { ms, mib } = await metadctl(site, `${line} ${last ?? ''}`.trim());
    return { ms: ms - startUp.ms, mib: mib - startUp.mib };
  };
  const call =
    (count: number) =>
    async (name: string, args: unknown): Promise<undefined> => {
      const names = name.split('.');
      const method = names.pop() ?? '';
      const result = await names
        .reduce((owner, one) => owner[one], Object(site))
        [method](...(args as unknown[]));
      let left = count;
      if (Symbol.asyncIterator in Object(result)) for await (const _ of result) if (--left === 0) break;
    };
  return [
    ...routesOf(site).map((entry) => withInput(entry, request)),
    ...methodsOf(site).map(([name, args, count = -1]) => withInput([name, args], call(count))),
    ...commandsOf(site)
      .map((entry) => withInput(entry, command))
      .map((one) => ({ ...one, name: `metadctl ${one.name}` })),
  ];
}

async function metadctl({ node }: Site, line: string): Promise<Cost> {
  const env = { METADCTL_CONFIG: '/dev/null', METADCTL_ENDPOINTS: urlOf(node.manage) };
  const args = ['--import', REPORT_USAGE, METADCTL, ...line.split(' ')];
  const { stderr } = await promisify(execFile)(process.execPath, args, { env, maxBuffer: 2 ** 28 }).catch(
    (error) => {
      throw new Error(error.stderr);
    },
  );
  const usage: NodeJS.ResourceUsage = JSON.parse(stderr.trimEnd().split('\n').at(-1) ?? '');
  return { ms: (usage.userCPUTime + usage.systemCPUTime) / 1000, mib: usage.maxRSS / 1024 };
}

/** Lists the routes, commands and methods. Tests generate the files that it reads from the routers and the command table. */
function allOperations({ client, manage }: Site): string[] {
  const read = (file: string): string =>
    readFileSync(new URL(`../../../docs/${file}`, import.meta.url), 'utf8');
  const routes = ['metadata', 'manage', 'cluster'].flatMap((port) =>
    Object.entries<object>(
      parse(read(`openapi/${port}.yaml`), { merge: true, maxAliasCount: -1 }).paths,
    ).flatMap(([path, item]) =>
      Object.keys(item).flatMap((method) =>
        method === 'parameters' ? [] : `${port} ${method.toUpperCase()} ${path}`,
      ),
    ),
  );
  const commands = [...read('metadctl.md').matchAll(/^### `([a-z -]*[a-z])/gm)].map(
    ([, name]) => `metadctl ${name}`,
  );
  const namesIn = (object: object | null): string[] =>
    object === null || object === Object.prototype
      ? []
      : [...Object.getOwnPropertyNames(object), ...namesIn(Object.getPrototypeOf(object))];
  const owners = [
    ...Object.entries({ client, manage }),
    ...Object.entries(manage).map(([name, one]) => [`manage.${name}`, one]),
  ];
  const methods = owners.flatMap(([owner, object]) =>
    namesIn(object).flatMap((name) =>
      name !== 'constructor' && typeof object[name] === 'function' ? `${owner}.${name}` : [],
    ),
  );
  return [...routes, ...commands, ...new Set(methods)];
}

function isInstance(name: string, operation: string): boolean {
  const pattern = operation
    .replaceAll('.', '\\.')
    .replace('{path}', '[^?]+')
    .replace(/\{\w+\}/g, '[^/?]+');
  return new RegExp(`^${pattern}($|[? ])`).test(name);
}
