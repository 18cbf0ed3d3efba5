import { join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { ROOT } from '../parts.ts';
import { anchorsOf } from '../repository/file-rules.ts';
import { readFiles } from '../repository/rule.ts';
import { limitTables } from './limits.ts';
import { read, table, withGenerated } from './markdown.ts';

// `vitest -u` updates the generated parts of the pages.

interface Alert {
  readonly alert: string;
  readonly for?: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly page: string };
}

/** Alert rules of earlier releases have these links, and stay in use after an upgrade. */
const RELEASED_LINKS = [
  'add-a-node.md#new-addresses',
  'certificates.md#renew-them',
  'clocks.md',
  'fail-over.md#stale-nodes',
  'incidents.md#a-full-disk',
  'incidents.md#a-lost-majority',
  'incidents.md#a-quarantined-node',
  'incidents.md#guests-are-locked-out',
  'learners.md#monitoring',
  'limits.md#a-full-state',
  'limits.md#clients',
  'limits.md#slow-and-failing-disks',
  'monitoring.md#invited-learners',
  'monitoring.md#the-log',
  'monitoring.md#what-expires',
  'off-site-backups.md#watch-it',
  'stale-nodes.md',
  'start-a-cluster.md#stop-restart-reload',
].map((link) => `docs/operations/${link}`);

/** These pages only send the readers of earlier releases on. */
const POINTERS = ['README.md', 'off-site-backups.md', 'stale-nodes.md'].map(
  (name) => `docs/operations/${name}`,
);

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
  expect(missing.map(({ path }) => path).toSorted()).toEqual(['docs/README.md', ...POINTERS]);
});

// If the limit is reached, move something to the reference, which has no limit. Don't compress the sentences.
test('the guide can be read in an hour', () => {
  const guide = pages.filter(({ path }) => path.startsWith('docs/guide/'));
  expect(guide.flatMap(({ text }) => text.match(/\S+/g) ?? []).length).toBeLessThan(9000);
});

test('the links in messages, alerts, packages and earlier releases lead to their page', () => {
  const shipped = files.filter(({ path }) =>
    /^(packages\/[^/]+\/src|release|examples)\/.*(?<!\.md)$|^integrations\/.*(?<!_test)\.go$/.test(path),
  );
  const links = shipped.flatMap(
    ({ text }) => text.match(/(?<!integrations\/)\bdocs\/[\w./-]+\.md(#[\w-]+)?/g) ?? [],
  );
  expect(links).toContain('docs/operations/incidents.md#a-damaged-node');
  const targets = new Set(
    pages.flatMap(({ path, text }) => [path, ...anchorsOf(text).map((anchor) => `${path}#${anchor}`)]),
  );
  expect([...RELEASED_LINKS, ...links].filter((link) => !targets.has(link))).toEqual([]);
});
