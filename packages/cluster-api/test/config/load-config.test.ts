import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { nodeId } from '@metad/raft-core';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { issueAuthority, issueNode } from '../../../../integrations/metadctl/src/certificates/issue.ts';
import { loadConfig, USAGE_EXIT_CODE } from '../../src/config/load-config.ts';
import type { NodeConfig } from '../../src/config/node-config.ts';
import { SETTING_TABLE } from '../../src/config/settings.ts';
import { warnOfExpiryDaily } from '../../src/config/tls.ts';

const STRONG_TOKEN = 'ab'.repeat(32);
const directory = mkdtempSync(join(tmpdir(), 'metad-config-'));
afterAll(() => rmSync(directory, { recursive: true }));

let files = 0;
function file(text: string): string {
  files += 1;
  const path = join(directory, `file-${files}.yaml`);
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

function config(args: readonly string[], env: NodeJS.ProcessEnv = {}): NodeConfig {
  const outcome = loadConfig(args, env);
  if (outcome.type === 'exit') throw new Error(outcome.output);
  return outcome.config;
}

function warnings(args: readonly string[], env: NodeJS.ProcessEnv = {}): readonly string[] {
  const outcome = loadConfig(args, env);
  if (outcome.type === 'exit') throw new Error(outcome.output);
  return outcome.warnings;
}

/** The errors of an invalid configuration. */
function errors(args: readonly string[], env: NodeJS.ProcessEnv = {}): string[] {
  const outcome = loadConfig(args, env);
  if (outcome.type === 'config') throw new Error('expected the configuration to be refused');
  expect(outcome.code).toBe(USAGE_EXIT_CODE);
  return outcome.output
    .split('\n')
    .filter((line) => line.startsWith('  '))
    .map((line) => line.trim());
}

describe('defaults', () => {
  test('without settings, a node is a cluster of one and listens on the documented ports', () => {
    expect(config([])).toMatchObject({
      id: 1,
      dataDir: resolve('metad-data'),
      listen: { host: null, port: 80 },
      listenManage: { host: '127.0.0.1', port: 9611 },
      listenCluster: { host: '127.0.0.1', port: 21001 },
      advertiseCluster: '127.0.0.1:21001',
      start: { type: 'single' },
      xff: false,
      insecure: false,
      clusterTokens: [],
      manageTokens: [],
      heartbeatIntervalMs: 100,
      electionTimeoutMs: 1000,
      logLevel: 'info',
      pidFile: null,
    });
  });

  test('limits have the documented defaults', () => {
    expect(config([]).limits).toMatchObject({
      maxBodyBytes: 8 * 1024 * 1024,
      maxValueBytes: 1024 * 1024,
      maxLeaves: 100_000,
      maxPathDepth: 64,
      maxPathBytes: 2048,
      waitTimeoutMs: 25_000,
      maxWaitTimeoutMs: 600_000,
    });
  });

  test('every setting has a help text, a section and a name in snake case', () => {
    for (const { name, help, section } of SETTING_TABLE) {
      expect(name).toMatch(/^[a-z]+(_[a-z]+)*$/);
      expect(help).not.toBe('');
      expect(section).not.toBe('');
    }
  });
});

describe('precedence', () => {
  test('flags override the environment, the environment overrides the file, the file overrides the defaults', () => {
    const path = file('id: 4\nlog_level: error\nlisten: :8004\nelection_timeout: 4s\n');
    const env = { METAD_ID: '3', METAD_LOG_LEVEL: 'warn', METAD_LISTEN: ':8003' };
    const loaded = config(['--config', path, '--id', '2', '--log_level=debug'], env);
    expect(loaded.id).toBe(2);
    expect(loaded.logLevel).toBe('debug');
    expect(loaded.listen.port).toBe(8003);
    expect(loaded.electionTimeoutMs).toBe(4000);
    expect(loaded.heartbeatIntervalMs).toBe(100);
  });

  test('an invalid value that is overridden is no error', () => {
    expect(config(['--id', '2'], { METAD_ID: 'zero' }).id).toBe(2);
  });

  test('METAD_CONFIG names a file, and --config overrides it', () => {
    const weak = file('id: 4\n');
    const strong = file('id: 5\n');
    expect(config([], { METAD_CONFIG: weak }).id).toBe(4);
    expect(config(['--config', strong], { METAD_CONFIG: weak }).id).toBe(5);
  });

  test('a flag can turn off a switch that the file turns on', () => {
    const path = file('xff: true\nstandby: true\n');
    const loaded = config(['--config', path, '--xff=false', '--standby', 'false']);
    expect(loaded.xff).toBe(false);
    expect(loaded.start).toEqual({ type: 'single' });
  });
});

describe('values', () => {
  test('times and sizes have units; the defaults are milliseconds and bytes', () => {
    const args = ['--wait_timeout', '2m', '--leader_wait', '1500', '--propose_timeout', '2s'];
    const sizes = ['--max_body_size', '1MiB', '--max_value_size', '512', '--max_path_size', '4KiB'];
    expect(config([...args, ...sizes]).limits).toMatchObject({
      waitTimeoutMs: 120_000,
      leaderWaitMs: 1500,
      proposeTimeoutMs: 2000,
      maxBodyBytes: 1024 * 1024,
      maxValueBytes: 512,
      maxPathBytes: 4096,
    });
  });

  test('the log level warning means warn', () => {
    expect(config(['--log_level', 'warning']).logLevel).toBe('warn');
  });
});

describe('flags', () => {
  test('hyphens mean the same as underscores', () => {
    const args = ['--listen-manage', '127.0.0.1:1', '--listen_cluster', '127.0.0.1:2', '--data-dir=/d'];
    expect(config(args)).toMatchObject({
      listenManage: { port: 1 },
      listenCluster: { port: 2 },
      dataDir: '/d',
    });
  });

  test('a switch needs no value, even before another flag', () => {
    expect(config(['--xff', '--standby'])).toMatchObject({ xff: true, start: { type: 'standby' } });
  });

  test('a list can be given in one flag or in several', () => {
    const members = ['a:1', 'b:2', 'c:3'];
    expect(config(['--join', 'a:1,b:2', '--join', 'c:3']).start).toEqual({ type: 'join', members });
  });

  test.each([
    ['--allowed_hosts', 'one', 'two'],
    ['--allowed_origins', 'https://one', 'https://two'],
    ['--network_listen', 'red=127.0.0.1:81', 'blue=127.0.0.1:82'],
  ])('%s can be repeated too', (flag, one, two) => {
    expect(config([flag, one, flag, two])).toEqual(config([flag, `${one},${two}`]));
  });

  test('any other flag that is repeated is an error, with hyphens too', () => {
    expect(errors(['--data_dir', 'a', '--data-dir', 'b'])).toEqual(['--data_dir: given more than once']);
    expect(errors(['--id', '1', '--id', '2'])).toEqual(['--id: given more than once']);
    expect(errors(['--config', '/a', '--config', '/b'])).toContain('--config: given more than once');
  });

  test('a token may look like a flag', () => {
    expect(config(['--cluster_token', '--listen-me']).clusterTokens).toEqual(['--listen-me']);
  });

  test('an error names each unknown flag and stray word, and suggests a similar flag', () => {
    expect(errors(['--listn', ':80', '--election-timout=1s', '-x', 'stray', 'words', '--zzzzzzzz'])).toEqual([
      '--listn: unknown flag; did you mean --listen?',
      '--election-timout: unknown flag; did you mean --election_timeout?',
      expect.stringMatching(/^-x: unknown flag/),
      'words: unexpected argument; write settings as --NAME VALUE',
      '--zzzzzzzz: unknown flag',
    ]);
  });

  test('a flag without its value is an error', () => {
    expect(errors(['--id'])).toEqual([expect.stringMatching(/--id.*missing/)]);
  });

  test('--help shows each setting once, with its default, and exits with 0 despite other errors', () => {
    const outcome = loadConfig(['--nonsense', '--help'], {});
    expect(outcome).toMatchObject({ type: 'exit', code: 0 });
    const output = outcome.type === 'exit' ? outcome.output : '';
    for (const { name, section } of SETTING_TABLE) {
      expect(output.match(new RegExp(`--${name} `, 'g'))).toHaveLength(1);
      expect(output).toContain(`${section}:`);
    }
    expect(output).toContain('127.0.0.1:9611');
    expect(output).not.toContain('--listen-manage');
    expect(output).toContain('METAD_DATA_DIR');
  });

  test('--version shows the version', () => {
    expect(loadConfig(['--version'], {})).toEqual({
      type: 'exit',
      code: 0,
      output: expect.stringMatching(/^metad \d+\.\d+\.\d+\n$/),
    });
  });
});

describe('environment', () => {
  test('every setting has a variable', () => {
    const loaded = config([], {
      METAD_LISTEN_MANAGE: '[::1]:99',
      METAD_XFF: 'true',
      METAD_TRUSTED_PROXIES: '10.0.0.0/8, ::1',
    });
    expect(loaded).toMatchObject({
      listenManage: { host: '::1', port: 99 },
      xff: true,
      trustedProxies: ['10.0.0.0/8', '::1'],
    });
  });

  test('an empty variable is ignored', () => {
    expect(config([], { METAD_ID: '', METAD_CONFIG: '' }).id).toBe(1);
  });

  test('an unknown METAD_ variable is a warning, unless it is a misspelled setting', () => {
    expect(errors([], { METAD_DATADIR: '/x', METAD_CONFG: '/y' })).toEqual([
      'METAD_DATADIR: unknown environment variable; did you mean METAD_DATA_DIR?',
      'METAD_CONFG: unknown environment variable; did you mean METAD_CONFIG?',
    ]);
    for (const name of [
      'UID',
      'GID',
      'IP',
      'PID',
      'USER',
      'GROUP',
      'HOST',
      'URL',
      'TOKEN',
      'ENV',
      'DIR',
      'BIN',
    ])
      expect(warnings([], { [`METAD_${name}`]: '1' })).toEqual([expect.stringContaining(name)]);
    const env = { METAD_VERSION: '0.1.0', METAD_HOME: '/opt', PATH: '/bin' };
    expect(warnings([], env)).toEqual([
      'METAD_VERSION: unknown environment variable',
      'METAD_HOME: unknown environment variable',
    ]);
  });

  test('errors include the warnings about variables, which may be the cause', () => {
    const outcome = loadConfig(['--listen_manage', ':1'], { METAD_SECRET: 'x' });
    expect(outcome).toMatchObject({
      code: USAGE_EXIT_CODE,
      output: expect.stringContaining('METAD_SECRET: unknown'),
    });
  });

  test('the variables that container platforms set for a service named metad are ignored', () => {
    const env = {
      METAD_SERVICE_HOST: '10.0.0.1',
      METAD_SERVICE_PORT: '80',
      METAD_SERVICE_PORT_HTTP: '80',
      METAD_PORT: 'tcp://10.0.0.1:80',
      METAD_PORT_80_TCP: 'tcp://10.0.0.1:80',
      METAD_PORT_80_TCP_ADDR: '10.0.0.1',
      METAD_MANAGE_SERVICE_HOST: '10.0.0.1',
    };
    expect(config([], env).id).toBe(1);
    expect(warnings([], env)).toEqual([]);
  });
});

describe('warnings', () => {
  const long = 'x'.repeat(16);

  test('there are none without settings, nor with a safe configuration', () => {
    expect(warnings([])).toEqual([]);
    const tokens = ['--cluster_token_file', file(long), '--manage_token_file', file(long)];
    const proxies = ['--xff', '--trusted_proxies', '10.0.0.2'];
    expect(warnings(['--data_dir', directory, ...tokens, ...proxies])).toEqual([]);
  });

  test('a short token, in a variable or in a file', () => {
    const path = file('short-of-sixteen'.slice(1));
    expect(warnings(['--manage_token_file', path], { METAD_CLUSTER_TOKEN: 't' })).toEqual([
      expect.stringMatching(
        /^cluster_token \(METAD_CLUSTER_TOKEN\): .*fewer than 16 .*openssl rand -hex 32$/,
      ),
      expect.stringMatching(/^manage_token_file \(--manage_token_file\): .*fewer than 16 /),
    ]);
  });

  test('a token in the list of processes', () => {
    const [warning, ...others] = warnings(['--cluster_token', long], { METAD_MANAGE_TOKEN: long });
    expect(warning).toMatch(
      /^cluster_token \(--cluster_token\): .*list of processes; use --cluster_token_file$/,
    );
    expect(others).toEqual([]);
    expect(warning).not.toContain(long);
  });

  test.each([0o640, 0o604, 0o666])(
    'a token file or a configuration file with a token, with mode %o',
    (mode) => {
      const [token, settings, harmless] = [file(long), file(`manage_token: ${long}\n`), file('id: 1\n')];
      for (const path of [token, settings, harmless]) chmodSync(path, mode);
      const text = (path: string) => `${path} has mode 0${mode.toString(8)}, so other users`;
      expect(warnings(['--cluster_token_file', token, '--config', settings])).toEqual([
        expect.stringContaining(text(settings)),
        expect.stringContaining(text(token)),
      ]);
      expect(warnings(['--cluster_token_file', token])[0]).toMatch(new RegExp(`; run chmod 600 ${token}$`));
      expect(warnings(['--config', harmless])).toEqual([]);
    },
  );

  test("none for another user's token file that the node reads through its group, as on Kubernetes", () => {
    const token = file(long);
    const { uid, gid } = statSync(token);
    const ids = process as Required<typeof process>;
    using _user = vi.spyOn(ids, 'geteuid').mockReturnValue(uid + 1);
    using groups = vi.spyOn(ids, 'getgroups').mockReturnValue([gid]);
    const warns = (mode: number): boolean => {
      chmodSync(token, mode);
      return warnings(['--cluster_token_file', token]).some((warning) => warning.includes('other users'));
    };
    expect([0o440, 0o640, 0o444, 0o460].map(warns)).toEqual([false, false, true, true]);
    groups.mockReturnValue([gid + 1]);
    expect(warns(0o440)).toBe(true);
  });

  test('an error instead, if no private directory keeps other users from the file', () => {
    const open = mkdtempSync('/tmp/metad-open-');
    onTestFinished(() => rmSync(open, { recursive: true }));
    chmodSync(open, 0o755);
    const [token, settings] = [join(open, 'token'), join(open, 'metad.yaml')];
    writeFileSync(token, long);
    writeFileSync(settings, `manage_token: ${long}\n`);
    const args = ['--cluster_token_file', token, '--config', settings];
    for (const path of [token, settings]) chmodSync(path, 0o644);
    expect(errors(args)).toEqual(
      [settings, token].map((path) => expect.stringContaining(`chmod 600 ${path}`)),
    );
    for (const path of [token, settings]) chmodSync(path, 0o640);
    expect(warnings(args)).toHaveLength(2);
  });

  test('a data directory that other users can read', () => {
    const path = join(directory, 'open');
    mkdirSync(path);
    chmodSync(path, 0o755);
    expect(warnings(['--data_dir', path])).toEqual([
      `data_dir (--data_dir): ${path} has mode 0755, so other users can read the data; run chmod -R go= ${path}`,
    ]);
    expect(warnings(['--data_dir', join(path, 'missing')])).toEqual([]);
  });

  test('an error instead, for trusted proxies that include every address', () => {
    const everybody = ['--xff', '--trusted_proxies', '10.0.0.1,0.0.0.0/0'];
    expect(errors(everybody)).toEqual([expect.stringMatching(/0\.0\.0\.0\/0 trusts every address/)]);
  });
});

describe('errors', () => {
  test('an error has the setting, its origin, the allowed values and the given one; all errors are reported', () => {
    const path = file('\nmax_waiters: many\n');
    expect(errors(['--config', path, '--id', 'zero'], { METAD_XFF: 'maybe' })).toEqual([
      'id (--id): expected a positive integer, not "zero"',
      'xff (METAD_XFF): expected true or false, not "maybe"',
      `max_waiters (${path}:2): expected an integer from 1 to 1000000, not "many"`,
    ]);
  });

  test('unknown names and invalid values are reported together', () => {
    const path = file('idd: 3\n');
    expect(errors(['--idd', '3', '--id', '0', '--config', path])).toHaveLength(3);
  });

  test.each([
    ['--id', '0'],
    ['--id', '-1'],
    ['--id', '1.5'],
    ['--id', '99999999999999999'],
    ['--listen', '80'],
    ['--listen', ':65536'],
    ['--listen', '::1:80'],
    ['--listen', '256.1.1.1:80'],
    ['--listen', '127.0.0.1.:80'],
    ['--listen', '.:80'],
    ['--listen', 'a..:80'],
    ['--listen_cluster', 'http://127.0.0.1:80'],
    ['--advertise_cluster', ':21001'],
    ['--advertise_cluster', '0.0.0.0:21001'],
    ['--advertise_cluster', '127.0.0.1:0'],
    ['--join', 'a:1,,b:2'],
    ['--initial_cluster', '127.0.0.1:21001'],
    ['--initial_cluster', '1=a:1,1=b:1'],
    ['--initial_cluster', '1=a:1,2=a:1'],
    ['--initial_cluster', '0=a:1'],
    ['--trusted_proxies', '10.0.0.0/33'],
    ['--trusted_proxies', 'proxy.example'],
    ['--log_level', 'loud'],
    ['--log_level', 'constructor'],
    ['--heartbeat_interval', '1'],
    ['--heartbeat_interval', '100 30s'],
    ['--election_timeout', '1d'],
    ['--max_body_size', '8Mb'],
    ['--max_body_size', '1TiB'],
    ['--max_path_depth', '0'],
    ['--data_dir', ''],
  ])('%s %j is refused', (name, value) => {
    const [line = '', ...others] = errors([`${name}=${value}`, '--xff']);
    expect(others).toEqual([]);
    expect(line).toContain(`${name.slice(2)} (${name}): expected `);
    expect(line).toContain(`not ${JSON.stringify(value)}`);
  });
});

describe('settings that depend on each other', () => {
  test('election_timeout is at least five heartbeat intervals', () => {
    expect(config(['--heartbeat_interval', '200']).electionTimeoutMs).toBe(1000);
    const [line] = errors(['--heartbeat_interval', '300ms']);
    expect(line).toContain('election_timeout (default): expected at least 5 times heartbeat_interval');
    expect(line).toContain('1500ms, not 1s');
  });

  test('wait_timeout is at most max_wait_timeout', () => {
    expect(errors(['--max_wait_timeout', '20s'])[0]).toContain('wait_timeout (default): expected at most');
  });

  test('header_timeout is at most request_timeout', () => {
    expect(config(['--header_timeout', '1m']).limits.headerTimeoutMs).toBe(60_000);
    expect(errors(['--header_timeout', '2m'])).toEqual([
      'header_timeout (--header_timeout): expected at most request_timeout (default), which is 1m, not 2m',
    ]);
    expect(errors(['--request_timeout', '5s'])[0]).toContain('at most request_timeout (--request_timeout)');
  });

  test('max_uncommitted_size is at least max_body_size', () => {
    expect(errors(['--max_uncommitted_size', '1MiB'])[0]).toContain(
      'expected at least max_body_size, which is 8MiB, not 1MiB',
    );
  });

  test('snapshot_rate_limit is 0 or at least 64KiB', () => {
    expect(config(['--snapshot_rate_limit', '64KiB']).snapshots.bytesPerSecond).toBe(65_536);
    expect(errors(['--snapshot_rate_limit', '10'])[0]).toContain(
      'expected 0 for no limit, or at least 64KiB',
    );
  });

  test('snapshot_keep_entries is at most half of snapshot_log_entries', () => {
    const tail = ['--snapshot_log_entries', '100', '--snapshot_keep_entries'];
    expect(config([...tail, '50']).snapshots).toMatchObject({ logEntries: 100, keepEntries: 50 });
    expect(errors([...tail, '51'])[0]).toContain(
      'expected at most half of snapshot_log_entries, so at most 50',
    );
  });

  test('trusted proxies without xff are an error', () => {
    expect(errors(['--trusted_proxies', '10.0.0.1'])[0]).toContain('has no effect without xff');
  });
});

describe('how a cluster starts', () => {
  test('only one of standby, join, initial_cluster and restore is allowed', () => {
    const path = file('standby: true\n');
    expect(errors(['--config', path, '--join', 'a:1'])).toEqual([
      `standby (${path}:1) and join (--join): use only one of these settings`,
    ]);
  });

  test('the error for standby with initial_cluster says which setting to remove', () => {
    const path = file('initial_cluster: 1=127.0.0.1:21001\n');
    expect(errors(['--config', path, '--standby'])[0]).toMatch(/replace a node.*remove initial_cluster$/);
  });

  test('restore founds a cluster of one node, and needs the address of that node', () => {
    expect(config([]).restore).toBeNull();
    expect(config(['--restore', '/b/metad.backup']).restore).toEqual({
      file: '/b/metad.backup',
      addr: '127.0.0.1:21001',
    });
    expect(errors(['--restore', 'b', '--standby'])[0]).toContain('use only one of these settings');
    expect(errors(['--restore', 'b', '--listen_cluster', '127.0.0.1:0'])[0]).toContain('advertise_cluster');
  });

  test('max_state_size 0 means no limit', () => {
    expect(config([]).limits.maxStateBytes).toBe(2 * 1024 ** 3);
    expect(config(['--max_state_size', '0']).limits.maxStateBytes).toBe(0);
  });

  test('a founding member finds its address in initial_cluster', () => {
    const loaded = config(['--id', '2', '--initial_cluster', '1=a:1,2=b:2,3=[::1]:3']);
    expect(loaded.start).toEqual({
      type: 'initialCluster',
      members: new Map([
        [1, 'a:1'],
        [2, 'b:2'],
        [3, '[::1]:3'],
      ]),
    });
    expect(loaded.advertiseCluster).toBe('b:2');
  });

  test('a dot at the end of a host name is removed', () => {
    const dotted = '1=metad-0.metad.svc.cluster.local.:26532,2=metad-1.metad:1';
    const loaded = config([
      '--initial_cluster',
      dotted,
      '--advertise_cluster',
      'metad-0.metad.svc.cluster.local:26532',
    ]);
    expect(loaded.advertiseCluster).toBe('metad-0.metad.svc.cluster.local:26532');
    expect(loaded.start).toEqual(config(['--initial_cluster', dotted.replaceAll('.:', ':')]).start);
    expect(errors(['--initial_cluster', '1=a:1,2=a.:1'])[0]).toContain('a:1 is repeated');
    expect(config(['--join', 'a.b.:1,c.:2']).start).toEqual({ type: 'join', members: ['a.b:1', 'c:2'] });
  });

  test('initial_cluster must have this node, with the address that it advertises', () => {
    expect(errors(['--id', '4', '--initial_cluster', '1=a:1'])[0]).toContain(
      'this node, 4, is not in the list; add it, or correct id (--id)',
    );
    expect(errors(['--initial_cluster', '1=a:1', '--advertise_cluster', 'b:1'])[0]).toContain(
      'advertise_cluster (--advertise_cluster): expected a:1',
    );
  });

  test('a node that listens on all interfaces needs advertise_cluster to join a cluster', () => {
    const everywhere = ['--listen_cluster', '0.0.0.0:21001', '--cluster_token', STRONG_TOKEN];
    for (const start of [['--standby'], ['--join', 'a:1']]) {
      expect(errors([...everywhere, ...start])[0]).toContain(
        'advertise_cluster: missing; set it to the HOST:PORT',
      );
    }
    expect(config([...everywhere, '--join', 'a:1', '--advertise_cluster', 'me:21001']).advertiseCluster).toBe(
      'me:21001',
    );
    expect(config(everywhere).advertiseCluster).toBe('127.0.0.1:21001');
  });

  test('with port 0 the advertised address is not known yet', () => {
    expect(config(['--listen_cluster', '127.0.0.1:0']).advertiseCluster).toBeNull();
  });
});

const authority = await issueAuthority({ name: 'test', days: 90 });

/** The settings of a node with a new certificate. */
async function ownCertificate(id: number, days = 90, signer = authority): Promise<string[]> {
  const { certificate, key } = await issueNode(signer, { id: nodeId(id), addresses: [], days });
  const pem = key.export({ type: 'pkcs8', format: 'pem' }).toString();
  return ['--tls_cert', file(certificate.toString()), '--tls_key', file(pem)];
}

describe('certificates', () => {
  const ca = ['--tls_ca', file(authority.certificate.toString())];

  test('with all three files, nodes and the manage port speak only TLS', async () => {
    const { tls, secretFiles } = config([...(await ownCertificate(1)), ...ca]);
    expect(Object.values(tls.ports).map(({ mode }) => mode)).toEqual(['off', 'only', 'only']);
    expect(secretFiles).toHaveLength(3);
  });

  test('a port can have a certificate of its own', async () => {
    const [, cert = '', , key = ''] = await ownCertificate(7);
    const { ports } = config([
      ...(await ownCertificate(1)),
      '--tls_manage_cert',
      cert,
      '--tls_manage_key',
      key,
    ]).tls;
    expect(ports.manage.certificate?.cert).not.toBe(ports.metadata.certificate?.cert);
  });

  test('certificates and keys that do not fit together are errors', async () => {
    const [, cert = '', , key = ''] = await ownCertificate(1);
    const [, , , otherKey = ''] = await ownCertificate(1);
    const cases: [string[], string][] = [
      [['--tls_cert', cert], 'tls_cert (--tls_cert): has no effect without tls_key'],
      [['--tls_key', key], 'tls_key (--tls_key): has no effect without tls_cert'],
      [['--tls_cert', cert, '--tls_key', otherKey], 'is not the private key of tls_cert'],
      [['--tls_cert', key, '--tls_key', key], 'tls_cert (--tls_cert): expected a PEM file'],
      [['--tls_cert', cert, '--tls_key', join(directory, 'none')], 'tls_key (--tls_key): cannot read'],
      [['--tls_ca', key], 'tls_ca (--tls_ca): expected a PEM file'],
      [[...(await ownCertificate(2)), ...ca], 'expected a certificate with the URI urn:metad:node:1'],
      [['--tls_manage', 'only'], 'tls_manage (--tls_manage): TLS needs a certificate'],
      [['--tls_cluster', 'only', '--cluster_token', 't'], 'the mode "only" needs certificates'],
      [['--tls_cluster', 'both'], 'or cluster_token_file'],
    ];
    for (const [args, reason] of cases)
      expect(errors(args), reason).toEqual([expect.stringContaining(reason)]);
  });

  test('a certificate that TLS refuses is an error, and does not end a node that loads it while it runs', async () => {
    const [, cert = '', , key = ''] = await ownCertificate(1);
    const ofAuthority = authority.certificate.toString();
    // The chain follows the certificate, and is not complete yet.
    const half = file(readFileSync(cert, 'utf8') + ofAuthority.slice(0, ofAuthority.length / 2));
    expect(errors(['--tls_cert', half, '--tls_key', key])).toEqual([
      expect.stringMatching(/^tls_cert \(--tls_cert\): TLS can't use .*bad end line/),
    ]);
  });

  test('a node repeats this warning every day, and counts the days', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    let { tls } = config(await ownCertificate(1, 31));
    const warn = vi.fn();
    const stop = warnOfExpiryDaily(() => tls, warn);
    vi.advanceTimersByTime(3 * 86_400_000);
    const texts = warn.mock.calls.map(([text]) => text);
    expect(texts).toEqual([
      expect.stringMatching(
        /^tls_cert \(--tls_cert\): the certificate expires in 29 days; run metadctl cluster renew/,
      ),
      expect.stringContaining('in 28 days'),
      expect.stringContaining('in 27 days'),
    ]);
    ({ tls } = config(await ownCertificate(1)));
    vi.advanceTimersByTime(3 * 86_400_000);
    expect(warn).toHaveBeenCalledTimes(3);
    stop();
  });

  test('a certificate that expires within 30 days causes a warning', async () => {
    expect(warnings(await ownCertificate(1, 31))).toEqual([]);
    expect(warnings(await ownCertificate(1, 3))).toEqual([expect.stringContaining('expires in 2 days')]);
  });
});

describe('security', () => {
  test.each(['listen_manage', 'listen_cluster'])('%s needs a token if other machines can connect', (name) => {
    for (const address of [':9000', '0.0.0.0:9000', '[::]:9000', '10.0.0.1:9000', 'example.org:9000']) {
      expect(errors([`--${name}`, address])).toEqual([
        expect.stringContaining(`${name} (--${name}): other machines can reach ${address}`),
      ]);
    }
    const token = name.replace('listen_', '').concat('_token');
    expect(errors([`--${name}`, ':9000'])[0]).toContain(`${token} or ${token}_file`);
    expect(warnings([`--${name}`, ':9000', '--insecure'])).toEqual([expect.stringContaining('without')]);
  });

  test('a strong token is enough for the cluster port, as it also encrypts', () => {
    const reached = ['--listen_cluster', ':2', '--cluster_token'];
    expect(config([...reached, STRONG_TOKEN]).tls.ports.cluster.mode).toBe('links');
    expect(errors([...reached, 'a'.repeat(16)])).toEqual([expect.stringContaining('128 random bits')]);
    expect(errors([...reached, STRONG_TOKEN, '--tls_cluster', 'off'])).toEqual([
      expect.stringContaining('set tls_cluster'),
    ]);
  });

  test('a short token is an error if other machines can reach its port', async () => {
    const manage = ['--listen_manage', ':1', '--manage_token', 'short', ...(await ownCertificate(1))];
    for (const args of [manage, ['--neutron_secret', 'short']]) {
      expect(errors(args)).toEqual([expect.stringContaining('can be guessed')]);
      expect(warnings([...args, '--insecure'])).toContainEqual(expect.stringContaining('can be guessed'));
    }
  });

  test('the manage port needs a certificate as well as a token', async () => {
    const reached = ['--listen_manage', ':1', '--manage_token', STRONG_TOKEN];
    expect(errors(reached)).toEqual([expect.stringContaining('set tls_cert')]);
    expect(config([...reached, ...(await ownCertificate(1))]).tls.ports.manage.mode).toBe('only');
    expect(errors([...reached, ...(await ownCertificate(1)), '--tls_manage', 'off'])).toHaveLength(1);
  });

  test.each(['127.0.0.1', '127.8.9.1', '[::1]', '[::ffff:127.0.0.1]', 'localhost'])(
    '%s needs no token: only this machine can connect',
    (host) => {
      expect(config(['--listen_manage', `${host}:1`, '--listen_cluster', `${host}:2`]).insecure).toBe(false);
    },
  );

  test.each([
    ['127.0.0.1:9611', 'listen_cluster'],
    [':9611', 'listen'],
  ])('%s as %s is an error: another port has that address', (address, name) => {
    expect(errors([`--${name}`, address])).toEqual([
      expect.stringContaining(`${address} is the same port as listen`),
    ]);
  });

  test('several ports can be 0, for a free port', () => {
    const free = [
      '--listen',
      '127.0.0.1:0',
      '--listen_manage',
      '127.0.0.1:0',
      '--listen_cluster',
      '127.0.0.1:0',
    ];
    expect(config(free).listen.port).toBe(0);
  });

  test('the metadata port can be open to other machines without a token', () => {
    expect(config(['--listen', '0.0.0.0:80']).listen.host).toBe('0.0.0.0');
  });

  test('a token can be in a file; white space around it is ignored', () => {
    const path = file('  s3cret-Token/+=\n\n');
    const loaded = config(['--cluster_token_file', path]);
    expect(loaded.clusterTokens).toEqual(['s3cret-Token/+=']);
    expect(loaded.manageTokens).toEqual([]);
    expect(loaded.secretFiles).toEqual([path]);
  });

  test('while a token is changed, a file has two, one in each line', () => {
    const path = file('the-new-token\r\n  the-old-token\n');
    expect(config(['--cluster_token_file', path]).clusterTokens).toEqual(['the-new-token', 'the-old-token']);
    expect(errors(['--cluster_token_file', file('one\ntwo\nthree')])[0]).toMatch(
      /at most one more token on the next line$/,
    );
  });

  test.each([
    ['one', false],
    [`${STRONG_TOKEN}\nweak-token`, false],
    [`${STRONG_TOKEN}\n${STRONG_TOKEN}0`, true],
  ])('all tokens of a cluster port that others can reach must be random: %s', (text, isAccepted) => {
    const given = ['--listen_cluster', '10.0.0.1:1', '--cluster_token_file', file(text)];
    if (isAccepted) expect(config(given).clusterTokens).toHaveLength(2);
    else expect(errors(given).at(-1)).toContain('a cluster_token of 128 random bits');
  });

  test('an empty, missing or invalid token file is an error that does not show the token', () => {
    expect(errors(['--manage_token_file', file(' \n')])[0]).toMatch(
      /^manage_token_file \(.*\): expected .* to contain/,
    );
    const two = errors(['--manage_token_file', file('first second\n')]);
    expect(two[0]).toContain('to contain a token');
    expect(two[0]).not.toContain('second');
    expect(errors(['--manage_token_file', join(directory, 'nowhere')])).toEqual([
      expect.stringMatching(/^manage_token_file .*cannot read the file.*ENOENT/),
    ]);
  });

  test('with an invalid token file, a missing token is no additional error', () => {
    expect(
      errors(['--listen_cluster', ':1', '--cluster_token_file', join(directory, 'nowhere')]),
    ).toHaveLength(1);
  });

  test('a token and a token file exclude each other', () => {
    const path = file('t\n');
    expect(errors(['--cluster_token_file', path], { METAD_CLUSTER_TOKEN: 'hush' })).toEqual([
      'cluster_token_file (--cluster_token_file) and cluster_token (METAD_CLUSTER_TOKEN): use only one of these settings',
    ]);
  });

  test('an error does not show an invalid token', () => {
    for (const secret of ['with blank', 'ünïcode', 'x'.repeat(1025)]) {
      const [line = ''] = errors(['--manage_token', secret]);
      expect(line).toContain('manage_token (--manage_token): expected a token');
      expect(line).not.toContain(secret);
    }
  });
});

test('a time or a small size without a unit is accepted with a warning', () => {
  expect(warnings(['--drain_time', '30'], { METAD_MAX_STATE_SIZE: '2048' })).toEqual([
    'drain_time (--drain_time): 30 has no unit, so it means 30 milliseconds; write 30ms or 30s',
    expect.stringContaining('(METAD_MAX_STATE_SIZE): 2048 has no unit, so it means 2048 bytes'),
  ]);
  expect(warnings(['--drain_time', '0', '--max_path_size', '100B', '--disk_reserve', '8388608'])).toEqual([]);
});

test('~ is the home folder, unless the node has used a folder of that name', () => {
  expect(config(['--config', file('data_dir: ~/metad-state')]).dataDir).toBe(join(homedir(), 'metad-state'));
  expect(errors(['--data_dir=$HOME/state'])).toEqual([
    expect.stringContaining('$HOME/state is not expanded'),
  ]);
  const before = process.cwd();
  onTestFinished(() => process.chdir(before));
  process.chdir(directory);
  mkdirSync('~/used', { recursive: true, mode: 0o700 });
  expect(config(['--data_dir=~/used']).dataDir).toBe(resolve('~/used'));
  expect(warnings(['--data_dir=~/used'])).toEqual([expect.stringContaining('~/used is not expanded')]);
});

test('ports that bypass a token or TLS cause warnings', () => {
  const [reached, env] = [['--listen_cluster', '192.0.2.1:21001'], { METAD_CLUSTER_TOKEN: STRONG_TOKEN }];
  expect(warnings(reached, env), 'the port refuses other machines').toHaveLength(1);
  expect(warnings([...reached, '--insecure'], env)).toEqual([
    expect.stringMatching(/^the cluster port .* plain HTTP.*; set tls_cert/),
    expect.stringMatching(/^the manage port .* has no token.*; set manage_token_file$/),
  ]);
});

test.each([
  ['xff', 'TRUE', 'true'],
  ['xff', 'off', 'false'],
  ['log_level', 'WARNING', 'warn'],
  ['max_state_size', '2GB', '2000000000'],
  ['max_body_size', '1.5 MiB', '1536KiB'],
  ['election_timeout', '1.5s', '1500ms'],
  ['wait_timeout', '1m30s', '90s'],
  ['wait_timeout', '0.001d', '86400ms'],
])('%s may be written as %s', (name, written, plain) => {
  const [one, other] = [written, plain].map((value) => loadConfig([`--${name}=${value}`], {}));
  expect(one).toMatchObject({ type: 'config' });
  expect(one).toEqual(other);
});

test('max_feature_level below the minimum is refused with the upgrade step', () => {
  expect(errors(['--max_feature_level', '9'])).toEqual([
    expect.stringContaining('needs feature level 10 or higher; remove the setting from all nodes'),
  ]);
  expect(errors(['--max_feature_level', 'x'])).toHaveLength(1);
  expect(config(['--max_feature_level', '10']).maxFeatureLevel).toBe(10);
});
