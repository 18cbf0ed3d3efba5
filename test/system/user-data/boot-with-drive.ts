import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { APT_INSTALL, CLOUD_IMAGE, debianRoot } from '../debian.ts';
import { ROOT, sh } from '../shell.ts';

// Real cloud-init runs the snippet against a mock on loopback, in a network namespace without a way out.

const RUNNER = readFileSync(join(import.meta.dirname, 'boot-with-drive.py'), 'utf8');
const ISOLATED = `ip link set lo up
  mount -t tmpfs none $0; cd $0; mkdir changes work root
  mount -t overlay -o lowerdir=$1,upperdir=changes,workdir=work none root
  mount -t proc -o ro proc root/proc; rm -f root/dev/console
  env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 chroot root python3 -c "$2"`;
/** Proxmox's drive has an old form of `user`, and this guest has no firmware. */
const UNRELATED = /'user' of type string|dmidecode/;

/** These releases of Debian have cloud-init 20.4, 22.4 and 25.1. */
export const SUITES = ['bullseye', 'bookworm', 'trixie'];
export const SNIPPET = forMock(readFileSync(join(ROOT, 'release/gateway/metad.py'), 'utf8'));

export function forMock(snippet: string): string {
  return snippet
    .replace('169.254.169.254', '127.0.0.1')
    .replace('WAIT_SECONDS = 120', 'WAIT_SECONDS = 2')
    .replace('PAUSE_SECONDS = 2', 'PAUSE_SECONDS = 0.1');
}

export type Files = Readonly<Record<string, string | Buffer>>;

export interface Boot {
  readonly drive: Files;
  /** The host's files in metad. */
  readonly files: Files;
  /** The statuses of metad's responses. The last one repeats. */
  readonly statuses?: readonly number[];
  /** Settings in the image's cloud.cfg. */
  readonly image?: object;
  readonly hasNewDisk?: boolean;
  readonly trustsCache?: boolean;
}

export interface Outcome {
  readonly config: object;
  /** The lines that commands and scripts have printed. */
  readonly output: readonly string[];
  /** By path: the scripts, the boothooks, and the files in /run/test/files. */
  readonly files: Readonly<Record<string, string>>;
  /** As `cloud-init status` prints it. */
  readonly status: string;
  readonly requests: number;
  readonly warnings: readonly string[];
}

/** Runs the boots in order, on one disk. */
export async function bootWithDrive(suite: string, boots: readonly Boot[]): Promise<Outcome[]> {
  const root = await debianRoot(suite, suite === 'bullseye' ? `${APT_INSTALL} cloud-init` : CLOUD_IMAGE);
  const encode = (files: Files) =>
    Object.fromEntries(
      Object.entries(files).map(([name, bytes]) => [name, Buffer.from(bytes).toString('base64')]),
    );
  const folder = mkdtempSync(join(tmpdir(), 'boot-with-drive-'));
  const encoded = boots.map((boot) => ({ ...boot, drive: encode(boot.drive), files: encode(boot.files) }));
  writeFileSync(join(folder, 'boots.json'), JSON.stringify(encoded));
  const script = 'unshare --net --mount --uts --pid --fork bash -ec "$@" < $2/boots.json';
  const lines = await sh(script, ISOLATED, folder, root, RUNNER).finally(() =>
    rmSync(folder, { recursive: true }),
  );
  return lines
    .trim()
    .split('\n')
    .map((line) => {
      const outcome: Outcome = JSON.parse(line);
      return {
        ...outcome,
        warnings: outcome.warnings.filter((text) => !UNRELATED.test(text)),
      };
    });
}
