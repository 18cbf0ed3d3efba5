import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { METADCTL, testEnvironment } from '../../harness/script-process.ts';
import { relay } from '../../system/relay.ts';
import { BUCKET } from '../../system/s3-server.ts';
import { OWNER, startSeaweed } from '../../system/seaweed.ts';
import { sh } from '../../system/shell.ts';
import { median } from '../cells.mjs';
import { put, startCluster } from '../cluster.mjs';
import { digits, printTable } from '../report.mjs';

const MIB = 1024 ** 2;
const STATE_BYTES = 1024 * MIB;
const VALUES_PER_WRITE = 200;
const VALUE_BYTES = 3_900;

/** Makes a process print the most memory that it has had. */
const PRINT_PEAK =
  "data:text/javascript,process.on('exit', () => console.log('peak', process.resourceUsage().maxRSS))";

interface Options {
  readonly dir: string;
  readonly passes: number;
  readonly scale: number;
}

/** Measures metadctl with a state of 1 GiB: a plain backup, and an encrypted one in a folder and in a bucket. */
export async function measureBackups({ dir, passes, scale }: Options): Promise<void> {
  const cluster = await startCluster(dir, { flags: ['--max_state_size', '2GiB'] });
  const leader = await cluster.leader();
  for (let bytes = 0; bytes < STATE_BYTES * scale; bytes += VALUES_PER_WRITE * 4096)
    await put(leader, `data/files/${bytes}`, Array.from({ length: VALUES_PER_WRITE }, halfRandomText));
  const [plain, folder, key, data] = [
    join(dir, 'plain'),
    join(dir, 'folder'),
    join(dir, 'key'),
    join(dir, 'data'),
  ];
  mkdirSync(folder);
  const recipient = (await sh('age-keygen -o "$1" && age-keygen -y "$1"', key)).trim();
  const hasBucket = process.getuid?.() === 0 && (await sh('command -v weed || true')) !== '';
  const seaweed = hasBucket ? await startSeaweed() : null;
  const link = seaweed && (await relay(seaweed.socket));
  const env = {
    ...OWNER,
    AWS_ENDPOINT_URL: link?.url ?? '',
    METADCTL_ENDPOINTS: `127.0.0.1:${leader.manage}`,
    TMPDIR: dir,
  };
  const stored = (place: string) => ['backup', place, '--recipient', recipient, '--keep', '1'];
  const restored = (source: string) => ['restore', source, '--identity', key, '--data_dir', data];
  const commands = {
    'backup, a plain file': ['backup', plain, '--force'],
    'backup, encrypted in a folder': stored(folder),
    ...(hasBucket && { 'backup, encrypted in a bucket': stored(`s3://${BUCKET}/bench`) }),
    'restore, a plain file': restored(plain),
    'restore, encrypted in a folder': restored(folder),
    ...(hasBucket && { 'restore, encrypted in a bucket': restored(`s3://${BUCKET}/bench`) }),
  };
  const runs: (Run & { readonly name: string })[] = [];
  try {
    for (let pass = 0; pass < passes; pass += 1)
      for (const [name, args] of Object.entries(commands)) {
        runs.push({ name, ...(await run(args, env)) });
        rmSync(data, { recursive: true, force: true });
      }
  } finally {
    link?.close();
    await seaweed?.stop();
  }
  await cluster.stop();
  const of = (name: string) => runs.filter((one) => one.name === name);
  const seconds = (name: string): number => median(of(name).map((one) => one.seconds));
  const sizes = [plain, join(folder, readdirSync(folder)[0] ?? '')].map((file) =>
    digits(statSync(file).size / MIB, 0),
  );
  printTable(
    [`a state of ${sizes[0]} MiB, packed to ${sizes[1]} MiB`, 's', 'times plain', 'most memory, MiB'],
    Object.keys(commands).map((name) => [
      name,
      digits(seconds(name), 1),
      digits(seconds(name) / seconds(name.replace(/,.*/, ', a plain file')), 2),
      digits(Math.max(...of(name).map(({ peakBytes }) => peakBytes)) / MIB, 0),
    ]),
  );
}

/** Like a boot file with keys in it. */
function halfRandomText(): string {
  return randomBytes((VALUE_BYTES * 3) / 8)
    .toString('base64')
    .padEnd(VALUE_BYTES, '\n  - path: /etc/app.conf');
}

interface Run {
  readonly seconds: number;
  readonly peakBytes: number;
}

async function run(args: readonly string[], env: NodeJS.ProcessEnv): Promise<Run> {
  const started = performance.now();
  const { stdout, stderr } = await promisify(execFile)(
    process.execPath,
    ['--import', PRINT_PEAK, METADCTL, ...args],
    { env: testEnvironment(env) },
  );
  if (stderr !== '') throw new Error(stderr);
  return {
    seconds: (performance.now() - started) / 1000,
    peakBytes: Number(/^peak (\d+)$/m.exec(stdout)?.[1]) * 1024,
  };
}
