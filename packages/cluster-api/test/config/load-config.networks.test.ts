import { expect, test } from 'vitest';
import { loadConfig } from '../../src/config/load-config.ts';
import { planReload } from '../../src/config/reload-plan.ts';

test.each([
  ['--network_listen', '127.0.0.1:81', 'expected NAME=HOST:PORT'],
  ['--network_listen', 'red=127.0.0.1:0', 'a port from 1'],
  ['--network_listen', 'Red=127.0.0.1:81', 'the name of a network'],
  ['--network_listen', 'red=127.0.0.1:80', 'the same port as listen'],
  ['--network_listen', 'red=:81,blue=127.0.0.1:81', 'the same port as network_listen'],
  ['--neutron_secret', '', 'neutron_secret'],
  ['--neutron_secret_file', '/dev/null', 'neutron_secret_file'],
])('%s "%s" is refused', (flag, value, message) => {
  expect(loadConfig([flag, value], {})).toMatchObject({ code: 2, output: expect.stringContaining(message) });
});

test('a reload replaces the Neutron secret despite other errors, and never removes it', async () => {
  const running = loadConfig([], { METAD_NEUTRON_SECRET: 'the-old-neutron-secret' });
  if (running.type !== 'config') throw new Error(running.output);
  const after = async (env: NodeJS.ProcessEnv) =>
    (await planReload(running.config, loadConfig([], env))).config.neutronSecrets;
  expect(await after({ METAD_NEUTRON_SECRET: 'the-new-neutron-secret', METAD_ID: 'x' })).toEqual([
    'the-new-neutron-secret',
  ]);
  expect(await after({})).toEqual(['the-old-neutron-secret']);
});
