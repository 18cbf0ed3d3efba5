import { join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { anchorsOf } from '../repository/file-rules.ts';
import { readFiles } from '../repository/rule.ts';
import { ROOT } from '../runner/parts.ts';
import { limitTables } from './limits.ts';
import { read, table, withGenerated } from './markdown.ts';

// `vitest -u` updates the generated parts of the pages.

interface Alert {
  readonly alert: string;
  readonly for?: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly page: string };
}

/**
 * The messages, alert rules and packages of the previous release print these links, or quote these headings, and can
 * stay in use after an upgrade. A page may be removed only if the changelog has its path in backticks. Update the list with
 * each release.
 */
const RELEASED_LINKS = [
  ...['configuration.md', 'metadctl.md', 'metrics.md', 'routes.md'].map((link) => `docs/${link}`),
  ...[
    'add-a-node.md#new-addresses',
    'agent.md',
    'backup-and-restore.md#retired-nodes',
    'backup-and-restore.md#watch-it',
    'certificates.md#ca-rotation',
    'certificates.md#renew-them',
    'clocks.md',
    'damage.md#when-nodes-compare',
    'drives.md#a-new-mac-address-or-uuid',
    'enrollment.md#a-new-nic',
    'enrollment.md#conditions',
    'enrollment.md#refusals',
    'enrollment.md#the-tenant-boundary',
    'enrollment.md#warnings',
    'fail-over.md#stale-nodes',
    'gateways.md#unserved-vms',
    'incidents.md#a-corrupt-state',
    'incidents.md#a-damaged-log',
    'incidents.md#a-damaged-node',
    'incidents.md#a-full-disk',
    'incidents.md#a-lost-majority',
    'incidents.md#a-quarantined-node',
    'incidents.md#a-slow-node',
    'incidents.md#files-that-would-not-load',
    'incidents.md#guests-are-locked-out',
    'incidents.md#guests-fail-to-apply-a-change',
    'incidents.md#nodes-have-different-data',
    'incidents.md#recover-from-the-surviving-copies',
    'incidents.md#the-majority-was-wrong',
    'kubernetes.md',
    'learners.md#monitoring',
    'libvirt.md',
    'limits.md#a-full-state',
    'limits.md#clients',
    'limits.md#slow-and-failing-disks',
    'monitoring.md#gateways',
    'monitoring.md#the-log',
    'monitoring.md#what-expires',
    'opentofu.md',
    'profiles.md#files-that-add-up',
    'reboots.md#protect-existing-vms',
    'sizing.md',
    'slow-nodes.md',
    'start-a-cluster.md#stop-restart-reload',
  ].map((link) => `docs/operations/${link}`),
];

const files = readFiles(ROOT);
const pages = files.filter(({ path }) => /^docs\/.*\.md$/.test(path));

test('docs/operations/limits.md has the limits of the code', async () => {
  const page = 'docs/operations/limits.md';
  await expect(withGenerated(page, limitTables())).toMatchFileSnapshot(join(ROOT, page));
});

test('docs/operations/monitoring.md lists the alerts', async () => {
  const page = 'docs/operations/monitoring.md';
  const { groups } = parse(read('examples/monitoring/metad-alerts.yml')) as { groups: { rules: Alert[] }[] };
  const rows = groups
    .flatMap(({ rules }) => rules)
    .map(({ alert, for: delay = '', labels, annotations }) => [
      `[${alert}](${relative('docs/operations', annotations.page)})`,
      labels.severity,
      delay,
    ]);
  const text = table(['alert', 'severity', 'fires after'], rows);
  await expect(withGenerated(page, text)).toMatchFileSnapshot(join(ROOT, page));
});

test('the index leads to every page', () => {
  const index = read('docs/README.md');
  const missing = pages.filter(({ path }) => !index.includes(`(${relative('docs', path)})`));
  expect(missing.map(({ path }) => path)).toEqual(['docs/README.md']);
});

// If the limit is reached, move something to the reference, which has no limit. Don't compress the sentences.
test('the guide can be read in an hour', () => {
  const guide = pages.filter(({ path }) => path.startsWith('docs/guide/'));
  expect(guide.flatMap(({ text }) => text.match(/\S+/g) ?? []).length).toBeLessThan(9000);
});

test('the links in messages, alerts, packages and the previous release lead to their page', () => {
  const shipped = files.filter(({ path }) =>
    /^((packages|integrations)\/[^/]+\/src|release|examples)\/.*(?<!\.md)$|^integrations\/.*(?<!_test)\.go$/.test(
      path,
    ),
  );
  const links = shipped.flatMap(
    ({ text }) => text.match(/(?<!integrations\/)\bdocs\/[\w./-]+\.md(#[\w-]+)?/g) ?? [],
  );
  expect(links).toContain('docs/operations/incidents.md#a-damaged-node');
  // A message can also quote a heading: see "Retired nodes" (docs/operations/backup-and-restore.md).
  const quoted = shipped.flatMap(({ text }) =>
    [...text.matchAll(/"([A-Z][^"\n]+)" (?:in |\()(docs\/[\w./-]+\.md)/g)].map(
      ([, heading, page]) => `${page}#${anchorsOf(`# ${heading}`).at(-1)}`,
    ),
  );
  expect(quoted).toContain('docs/operations/backup-and-restore.md#retired-nodes');
  const targets = new Set(
    pages.flatMap(({ path, text }) => [path, ...anchorsOf(text).map((anchor) => `${path}#${anchor}`)]),
  );
  const changelog = read('CHANGELOG.md');
  const released = RELEASED_LINKS.filter((link) => !changelog.includes(`\`${link.split('#')[0]}\``));
  expect([...released, ...links, ...quoted].filter((link) => !targets.has(link))).toEqual([]);
});
