import { execFileSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NETWORK_SETTINGS } from '../../packages/metad-api/src/client/vm/network-settings.ts';
import { buildAgent, missingGo } from '../harness/agent.ts';
import { ROOT } from '../runner/parts.ts';
import { skipFor } from '../runner/skips.ts';
import { read, table, withGenerated } from './markdown.ts';

// Fails if a public name is missing from its page. Routes, the settings of nodes, and the options of metadctl and of the
// client have generated pages, whose own tests do that. `vitest -u` updates the generated parts.

/** The first group of each match in some source files. */
function namesIn(files: string, pattern: RegExp): string[] {
  const text = globSync(files, { cwd: ROOT }).map(read).join('\n');
  return [...text.matchAll(pattern)].map(([, name = '']) => name);
}

const HEALTH = 'integrations/{operator-shared/src/*,metadctl/src/admin/health}.ts';
const API = 'packages/metad-api/src';

test.for([
  {
    kind: 'test of check health',
    page: 'docs/operations/monitoring',
    names: namesIn(HEALTH, /^ {2}(\w+):(?<=const TESTS\b[^;]*)/gm),
    sample: 'strays',
  },
  {
    kind: 'other finding of check health',
    page: 'docs/operations/monitoring',
    names: namesIn(HEALTH, /\b(?:findingOf|warningOf|warn)\(\s*'(\w+)'/g),
    sample: 'clocks',
  },
  {
    kind: 'setting of a network',
    page: 'docs/operations/networks',
    names: [...NETWORK_SETTINGS].map(([name]) => name),
    sample: 'enroll',
  },
  {
    kind: 'setting of the gateway',
    page: 'docs/operations/libvirt',
    names: namesIn('integrations/gateway/config/config.go', /`yaml:"(\w+)/g),
    sample: 'vlan',
  },
  {
    kind: 'cause of a refused enrollment',
    page: 'docs/operations/enrollment',
    names: namesIn(`${API}/client/vm/not-enrolled.ts`, /^ {2}(\w+): \(/gm),
    sample: 'noUuid',
  },
  {
    kind: "header of the gateway's protocol",
    page: 'integrations/gateway/PROTOCOL',
    names: namesIn(`${API}/vm/records/gateway-protocol.ts`, /_HEADER = '(.+)'/g),
    sample: 'x-metad-gateway-nic',
  },
])('each $kind is in $page', ({ page, names, sample }) => {
  expect(names, 'the names that were found in the sources').toContain(sample);
  const text = read(`${page}.md`);
  expect(names.filter((name) => !new RegExp(`\`${name}[\`:]`, 'i').test(text))).toEqual([]);
});

test("the agent's page has the flags of its help", skipFor(missingGo), async () => {
  const page = 'docs/operations/agent.md';
  const help = execFileSync(await buildAgent(), ['--node', '127.0.0.1:1', '--help'], { encoding: 'utf8' });
  const rows = [...help.matchAll(/^ {2}-(.+)\n\s+(.+)/gm)].map(([, flag, text = '']) => [
    `\`--${flag}\``,
    text,
  ]);
  expect(rows.flat()).toContain('`--watch`');
  await expect(withGenerated(page, table(['flag', 'meaning'], rows))).toMatchFileSnapshot(join(ROOT, page));
});

test("the gateway's page has its help, and that has each flag", async () => {
  const [page, folder] = ['docs/operations/libvirt.md', 'integrations/cmd/metad-gateway'];
  const [usage = ''] = namesIn(`${folder}/main.go`, /^Usage:\n(.*?)^`/gms);
  const [path = ''] = namesIn('integrations/gateway/config/*.go', /DefaultPath += "(.+)"/g);
  const flags = namesIn(`${folder}/commands.go`, /in\.flags\.\w+\((?:[^,"\n]+, )?"([\w-]+)"/g);
  expect(flags).toContain('bridge');
  expect(flags.filter((flag) => !usage.includes(`-${flag}`))).toEqual([]);
  const text = usage.replace('` + config.DefaultPath + `', path).replace(/^ {2}/gm, '');
  await expect(withGenerated(page, `\`\`\`text\n${text}\`\`\``)).toMatchFileSnapshot(join(ROOT, page));
});
