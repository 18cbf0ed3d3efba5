import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { launcher } from '../../../release/tree.mjs';
import { untilHighestLevel } from '../../faults/feature-level.ts';
import { useCluster } from '../../harness/cluster.ts';
import { METADCTL, testEnvironment } from '../../harness/script-process.ts';
import { missingScript } from '../../harness/terminal.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

// Types the same lines with flock and with metadctl lock into an interactive shell, and compares what happens.

const cluster = useCluster();
let installation = '';

beforeAll(async () => {
  await cluster.form(1);
  await untilHighestLevel(cluster);
  installation = cluster.scratch('installation');
  for (const folder of ['bin', 'lib']) mkdirSync(join(installation, folder), { recursive: true });
  writeFileSync(join(installation, 'bin/metadctl'), launcher('metadctl'), { mode: 0o755 });
  symlinkSync(process.execPath, join(installation, 'lib/node'));
  symlinkSync(dirname(dirname(METADCTL)), join(installation, 'lib/metad'));
});

/** Logs the signals that it gets, until the file `stop` exists. It writes the id of its process group to a file. */
const SERVICE = `#!/usr/bin/perl
$| = 1;
$SIG{$_} = sub { print "$_[0]\\n" } for qw(HUP INT QUIT TERM USR1 USR2);
open(my $file, '>', 'group'); print $file getpgrp(); close($file);
select(undef, undef, undef, 0.02) until -e 'stop';
print "stopped\\n";
`;
/** A copy of a signal that metadctl passed on by mistake would arrive well within this time. */
const DUPLICATE_MS = 400;

class Terminal implements Disposable {
  readonly #folder = cluster.scratch('terminal');
  readonly #script;

  constructor() {
    writeFileSync(join(this.#folder, 'service'), SERVICE, { mode: 0o755 });
    const env = testEnvironment({
      PATH: `${installation}/bin:${process.env.PATH}`,
      METADCTL_ENDPOINTS: `127.0.0.1:${cluster.node(1).ports.manage}`,
      NODE_COMPILE_CACHE: undefined,
      SHELL: '/bin/sh',
      HISTFILE: '',
      PROMPT_COMMAND: 'echo $? >>statuses',
    });
    this.#script = spawn('script', ['-qc', 'exec bash --norc --noediting -i', '/dev/null'], {
      cwd: this.#folder,
      env,
      stdio: ['pipe', 'ignore', 'inherit'],
    });
  }

  read(name: string): string {
    const file = join(this.#folder, name);
    return existsSync(file) ? readFileSync(file, 'latin1') : '';
  }

  type(keys: string): void {
    this.#script.stdin.write(keys);
  }

  /** The exit statuses of the typed lines. */
  get statuses(): number[] {
    return this.read('statuses').split('\n').slice(1, -1).map(Number);
  }

  async prompt(lines = 1): Promise<void> {
    await waitUntil(() => this.statuses.length >= lines, 'the prompt');
  }

  async logged(text: string): Promise<void> {
    await waitUntil(() => this.read('log').includes(text), `${text} in the log`);
  }

  /** Waits for the service. The leader of its group is flock or metadctl. */
  async group(): Promise<number> {
    return Number(await waitUntil(() => this.read('group') || undefined, 'the service'));
  }

  async stopService(): Promise<void> {
    const stopAt = performance.now() + DUPLICATE_MS;
    await waitUntil(() => performance.now() > stopAt, 'duplicates');
    writeFileSync(join(this.#folder, 'stop'), '');
    await this.logged('stopped');
  }

  hangUp(): void {
    this.#script.kill('SIGKILL');
  }

  [Symbol.dispose](): void {
    writeFileSync(join(this.#folder, 'stop'), '');
    this.hangUp();
  }
}

interface Row {
  /** `LOCK` stands for the wrapper. The output goes to the log. */
  readonly line: string;
  readonly act?: (terminal: Terminal) => Promise<void>;
  readonly log: string | RegExp;
  readonly statuses: readonly number[];
  /** Set where metadctl outlives a signal that kills flock. */
  readonly ownStatuses?: readonly number[];
}

function onService(name: string, send: (terminal: Terminal, group: number) => void): Required<Row>['act'] {
  return async (terminal) => {
    send(terminal, await terminal.group());
    await terminal.logged(name);
    await terminal.stopService();
  };
}

const pressCtrlC = onService('INT', (terminal) => terminal.type('\x03'));

const ROWS: Readonly<Record<string, Row>> = {
  'an exit code': { line: "LOCK sh -c 'echo out; exit 7' >log 2>&1", log: 'out\n', statuses: [7] },
  'a crash': { line: "LOCK sh -c 'kill -USR2 $$' >log 2>&1", log: '', statuses: [140] },
  'a missing program': { line: 'LOCK ./missing', log: '', statuses: [69] },
  'a script without #!': {
    line: `echo 'echo "$1"' >plain; chmod +x plain; LOCK ./plain ran >log`,
    log: 'ran\n',
    statuses: [0],
  },
  'bytes that are not UTF-8': {
    line: String.raw`V=$'\xfd' LOCK sh -c 'echo "$V" "$@"' sh $'\xff' '' $'\xfe' $'\xc3\xa9' >log`,
    log: '\xfd \xff  \xfe \xc3\xa9\n',
    statuses: [0],
  },
  'the environment': {
    line: `lib=mine LOCK env | grep -vE '^(METAD_LEASE_|_=|PWD=|SHLVL=)' | sort >log`,
    log: /^lib=mine$/m,
    statuses: [0],
  },
  'a library path': {
    line: 'LD_LIBRARY_PATH=/a:/b LOCK printenv LD_LIBRARY_PATH >log',
    log: '/a:/b\n',
    statuses: [0],
  },
  descriptors: {
    line: `echo in | LOCK bash -c 'cat <&3 >&40; cat <&7; ls /proc/self/fd' 3<&0 7< <(echo pipe) >log 40>&1`,
    log: /^in\npipe\n/,
    statuses: [0],
  },
  'blocking pipes': {
    line: ": | LOCK sh -c 'grep -h flags /proc/self/fdinfo/[012]' 2>&1 | cat >log",
    log: 'flags:\t00\nflags:\t01\nflags:\t01\n',
    statuses: [0],
  },
  'ignored signals': {
    line: `(trap '' INT USR1; LOCK perl -e 'print grep { $SIG{$_} eq "IGNORE" } qw(HUP INT PIPE USR1 XFSZ)' >log)`,
    log: 'INTUSR1',
    statuses: [0],
  },
  'a prompt on the terminal': {
    line: `LOCK sh -c 'echo asking; read -r answer </dev/tty; echo "$answer"' >log`,
    act: async (terminal) => {
      await terminal.logged('asking');
      terminal.type('secret\n');
    },
    log: 'asking\nsecret\n',
    statuses: [0],
  },
  'a pager in the same pipeline': {
    line: `LOCK ./service | (read -r key </dev/tty; echo "$key"; cat) >log`,
    act: onService('key', (terminal) => terminal.type('key\n')),
    log: 'key\nstopped\n',
    statuses: [0],
  },
  'Ctrl-C': { line: 'LOCK ./service >log', act: pressCtrlC, log: 'INT\nstopped\n', statuses: [130] },
  'Ctrl-C for a child of the command': {
    line: `LOCK perl -e 'fork ? wait : exec "./service"' >log`,
    act: pressCtrlC,
    log: 'INT\nstopped\n',
    statuses: [130],
  },
  'Ctrl-C in a script': {
    line: "bash -c 'LOCK ./service; echo continued' >log",
    act: pressCtrlC,
    log: 'INT\nstopped\n',
    statuses: [130],
  },
  'Ctrl-\\': {
    line: 'ulimit -c 0; LOCK ./service >log',
    act: onService('QUIT', (terminal) => terminal.type('\x1c')),
    log: 'QUIT\nstopped\n',
    statuses: [131],
  },
  'Ctrl-Z and fg': {
    line: 'LOCK ./service >log',
    act: async (terminal) => {
      await terminal.group();
      terminal.type('\x1a');
      await terminal.prompt();
      terminal.type('fg\n');
      await terminal.stopService();
    },
    log: 'stopped\n',
    statuses: [148, 0],
  },
  'SIGTERM for the job': {
    line: 'LOCK ./service >log',
    act: onService('TERM', (_, group) => process.kill(-group, 'SIGTERM')),
    log: 'TERM\nstopped\n',
    statuses: [143],
  },
  'SIGUSR1 for the job': {
    line: 'LOCK ./service >log 2>&1',
    act: onService('USR1', (_, group) => process.kill(-group, 'SIGUSR1')),
    log: 'USR1\nstopped\n',
    statuses: [138],
    ownStatuses: [0],
  },
  'a hang-up under nohup': {
    line: `nohup LOCK sh -c 'echo waiting; until [ -e stop ]; do sleep 0.05; done; echo stopped' >log 2>/dev/null`,
    act: async (terminal) => {
      await terminal.logged('waiting');
      terminal.hangUp();
      await terminal.stopService();
    },
    log: 'waiting\nstopped\n',
    statuses: [],
  },
};

async function outcomeOf({ line, act, statuses }: Row, wrapper: string) {
  using terminal = new Terminal();
  terminal.type(`${line.replace('LOCK', wrapper)}\n`);
  await act?.(terminal);
  await terminal.prompt(statuses.length);
  return { log: terminal.read('log'), statuses: statuses.length === 0 ? [] : terminal.statuses };
}

describe('in a terminal', skipFor(missingScript), () => {
  test.concurrent.for(Object.entries(ROWS))('lock is like flock: %s', async ([name, row]) => {
    const lease = `/terminal/${Object.keys(ROWS).indexOf(name)}`;
    // With -o, the command does not get the descriptor of the lock file.
    const [flock, own] = await Promise.all([
      outcomeOf(row, 'flock -o lockfile'),
      outcomeOf(row, `metadctl lock ${lease} --ttl 1h --`),
    ]);
    const log = typeof row.log === 'string' ? row.log : expect.stringMatching(row.log);
    expect(flock).toEqual({ log, statuses: row.statuses });
    expect(own).toEqual({ ...flock, statuses: row.ownStatuses ?? flock.statuses });
    const { leases } = cluster.client();
    await waitUntil(async () => (await leases.get(lease)) === null, 'the release');
  });

  test.concurrent('the command of watch gets one SIGINT for Ctrl-C', async () => {
    const row = { line: 'LOCK ./service >log', act: pressCtrlC, log: 'INT\nstopped\n', statuses: [0] };
    expect(await outcomeOf(row, 'metadctl watch /none --')).toEqual({ log: row.log, statuses: row.statuses });
  });
});
