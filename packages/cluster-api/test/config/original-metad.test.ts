import { expect, test } from 'vitest';
import { parseConfigFile } from '../../src/config/file.ts';
import { loadConfig } from '../../src/config/load-config.ts';
import { checkOriginal } from '../../src/config/original-metad.ts';

// The command line and the file of the original Metad.

const load = (line: string) => loadConfig(line.split(' '), {});

test('single dashes mean the same as two', () => {
  const ours = load('--log_level warn --xff --listen 127.0.0.1:8080 --data_dir -xff');
  expect(ours).toMatchObject({ type: 'config', config: { dataDir: expect.stringMatching(/\/-xff$/) } });
  expect(
    load('-backend local -log_level warning -xff -listen=127.0.0.1:8080 -pid_file= -data_dir -xff'),
  ).toEqual(ours);
  expect(load('-version')).toMatchObject({ code: 0 });
});

test('settings without a meaning here cause warnings', () => {
  const outcome = load(
    '-backend local -nodes http://a:2379 --prefix /p -group default -basic_auth=false -password hush',
  );
  const warnings = outcome.type === 'config' ? outcome.warnings : [];
  expect(warnings.map((text) => text.split(' ')[0])).toEqual(['nodes', 'prefix', 'group', 'password']);
  expect(warnings.join()).not.toContain('hush');
});

test('a group needs a listener for its network, or its guests would get the default network', () => {
  const refusal = { code: 2, output: expect.stringContaining('--network_listen blue=HOST:PORT') };
  expect(load('-group blue')).toMatchObject(refusal);
  expect(load('-group blue --network_listen red=:81')).toMatchObject(refusal);
  expect(load('-group blue --network_listen blue=:81')).toMatchObject({ type: 'config' });
});

test.each([
  ['-backend etcdv3', 'metadctl import etcd http://127.0.0.1:2379\n'],
  [
    '--nodes http://a:2379 --nodes http://b:2379 -prefix /a;b',
    "metadctl import etcd http://a:2379 --prefix '/a;b'\n",
  ],
  ['-nodes a:2379 -client_ca_keys ca.pem', 'metadctl import etcd https://a:2379 --source-ca ca.pem\n'],
  ['-backend redis', 'expected local, not "redis"'],
])('%s stops the start', (line, text) => {
  expect(load(line)).toMatchObject({ code: 2, output: expect.stringContaining(text) });
});

test('a file that points at etcd gives the import command, without the password', () => {
  const text =
    'backend: etcd\nnodes:\n- https://a:2379\nGroup: blue\nprefix:\npid_file: ""\nclient_ca_keys: ca.pem\nusername: u\npassword: hush\n';
  const { given, errors } = parseConfigFile('metad.yaml', text);
  expect(errors).toEqual([]);
  expect(checkOriginal(given, []).errors.join().split('\n').at(-1)?.trim()).toBe(
    'metadctl import etcd https://a:2379 --source-ca ca.pem --group blue=default --source-user u --source-password-file FILE',
  );
});

test('only_self is accepted unless it asks for the restriction', () => {
  const errorsOf = (text: string) => {
    const { given, errors } = parseConfigFile('metad.yaml', text);
    return [...errors, ...checkOriginal(given, []).errors];
  };
  expect(errorsOf('only_self: false')).toEqual([]);
  expect(errorsOf('only_self: true')).toEqual([expect.stringContaining('outside /self')]);
  expect(load('-only_self')).toMatchObject({ code: 2, output: expect.stringContaining('outside /self') });
});
