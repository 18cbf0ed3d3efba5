import { gzipSync } from 'node:zlib';
import { MERGE_LEVEL } from '@metad/kv-store/internal';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { hostNode } from '../../../packages/metad-api/test/support/host-calls.ts';
import { isLong, SEED } from '../../runner/effort.ts';
import { type Boot, bootWithDrive, type Outcome, SNIPPET, SUITES } from './boot-with-drive.ts';

// Real cloud-init gets the same user-data directly, through the snippet, and as one of three merged files.

const TEXT = 'grüße ✓';
const script = (id: string) => `#!/bin/sh\n# ${TEXT}\necho ${id}\n`;
const HANDLER = `#part-handler
def list_types(): return ["text/x-custom"]
def handle_part(cloud, kind, name, content): print("handler", kind, name, repr(content), flush=True)`;

const KINDS = {
  config: [
    'cloud-config',
    (id) =>
      `#cloud-config\nbootcmd: [echo boot ${id}]\nruncmd: [echo run ${id}]\nwrite_files: [{path: /run/test/files/a, content: ${TEXT}}]`,
  ],
  script: ['x-shellscript', script],
  untyped: ['plain', script],
  perBoot: ['x-shellscript-per-boot', script],
  perInstance: ['x-shellscript-per-instance', script],
  perOnce: ['x-shellscript-per-once', script],
  boothook: ['cloud-boothook', (id) => `#cloud-boothook\n${script(id)}`],
  template: ['jinja2', (id) => `## template: jinja\n${script(`${id} {{ ds.meta_data.role }}`)}`],
  failing: ['x-shellscript', (id) => `${script(id)}exit 1`],
  badYaml: ['cloud-config', () => '#cloud-config\npackages: ['],
  badTemplate: ['jinja2', () => '## template: jinja\n#!/bin/sh\n{% if %}'],
  handler: ['part-handler', () => HANDLER],
  custom: ['x-custom', (id) => id],
  archive: ['cloud-config-archive', (id) => `#cloud-config-archive\n${JSON.stringify([script(id)])}`],
  // cloud-init damages the text of this part, because it is the only one without base64.
  unencoded: ['x-shellscript-per-boot', (id) => `#!/bin/sh\n# grüße\necho ${id}\n`],
} satisfies Record<string, [subtype: string, content: (id: string) => string]>;
type Kind = keyof typeof KINDS;
type Part = readonly [kind: Kind, name?: string | undefined];

/** A write refuses to merge the first three kinds. Merging repairs the last. */
const NOT_MERGED: readonly Kind[] = ['handler', 'custom', 'archive', 'unencoded'];
const NAMES = [
  'setup.sh',
  'setup',
  'setup-0.sh',
  '10 first.sh',
  '10A',
  'Z.sh',
  'part-0025',
  'run',
  'x(1).sh',
];
const randomParts = fc.uniqueArray(
  fc.tuple(
    fc.oneof(fc.constantFrom<Kind>('script', 'config'), fc.constantFrom(...(Object.keys(KINDS) as Kind[]))),
    fc.option(fc.constantFrom(...NAMES), { nil: undefined, freq: 3 }),
  ),
  // In a merged file, a part does not replace an earlier cloud-config, or an earlier script of the same name.
  {
    minLength: 5,
    maxLength: 10,
    comparator: (a, b) => (a[1] !== undefined && a[1] === b[1]) || (a[0] === 'config' && b[0] === 'config'),
  },
);
const SAMPLES: readonly (readonly Part[])[] = [
  (Object.keys(KINDS) as Kind[]).map((kind) => [kind]),
  [['config'], ['script'], ['script'], ...NAMES.map((name): Part => ['script', name])],
  ...(await fc.sample(randomParts, { seed: SEED, numRuns: isLong ? 30 : 4 })),
];

function fileOf(parts: readonly Part[]): Buffer {
  const texts = parts.map(([kind, name], i) => {
    const [subtype, contentOf] = KINDS[kind];
    const content = contentOf(`${kind}-${i}`);
    const disposition = name ? `Content-Disposition: attachment; filename="${name}"\n` : '';
    const body =
      kind === 'unencoded'
        ? `\n${content}`
        : `Content-Transfer-Encoding: base64\n\n${Buffer.from(content).toString('base64')}`;
    return `--own\nContent-Type: text/${subtype}\n${disposition}${body}\n`;
  });
  const file = `Content-Type: multipart/mixed; boundary="own"\nMIME-Version: 1.0\n\n${texts.join('')}--own--\n`;
  return parts.length % 2 === 0 ? gzipSync(file) : Buffer.from(file);
}

function directly(file: Buffer): Boot {
  return {
    hasNewDisk: true,
    files: {},
    drive: { 'meta-data': '{instance-id: i-1, role: web}', 'user-data': file },
  };
}

function throughSnippet(file: Buffer): Boot {
  const drive = {
    'meta-data': 'instance-id: i-1',
    'user-data': '#cloud-config\nhostname: a',
    'vendor-data': SNIPPET,
  };
  return { hasNewDisk: true, drive, files: { 'meta-data': '{"role": "web"}', 'user-data': file } };
}

/** Returns what a node serves for these files between two others. */
async function merge(...tested: Buffer[]): Promise<Buffer> {
  const { node, must } = hostNode({ level: MERGE_LEVEL });
  const files = {
    before: script('other-before'),
    ...Object.fromEntries(tested.map((file, i) => [`tested-${i}`, { base64: file.toString('base64') }])),
    after: script('other-after'),
  };
  for (const [name, content] of Object.entries(files))
    await must(`PUT /v1/profiles/${name}`, { merge: true, cloudInit: { 'user-data': content } });
  await must('PUT /v1/hosts/vm', { addresses: ['10.0.0.1'], profiles: Object.keys(files) });
  return Buffer.from(await (await node.metadata('/nocloud/user-data', { client: '10.0.0.1' })).arrayBuffer());
}

function effectsOf({ output, files, status, warnings }: Outcome) {
  return { output, files, status, warnings: warnings.length };
}

/** Leaves out the two other files, and the names of scripts, which merging must change. */
function mergedEffectsOf(outcome: Outcome) {
  const isOwn = (text: string) => !text.includes('other-');
  const files = Object.entries(outcome.files).map(
    ([path, text]) => `${path.replace(/^(\/var.*\/).*/, '$1')} ${text}`,
  );
  return { ...effectsOf(outcome), output: outcome.output.filter(isOwn), files: files.filter(isOwn).sort() };
}

describe.each(SUITES)(`the cloud-init of %s (seed ${SEED})`, (suite) => {
  test.for([...SAMPLES.entries()])(
    'treats file %i alike through the snippet, also at a reboot',
    async ([, parts]) => {
      const boots = [directly, throughSnippet].map((way) => way(fileOf(parts)));
      const outcomes = await bootWithDrive(
        suite,
        boots.flatMap((boot) => [boot, { ...boot, hasNewDisk: false }]),
      );
      expect(outcomes[0]?.output).not.toEqual([]);
      expect(outcomes.slice(2).map(effectsOf), JSON.stringify(parts)).toEqual(
        outcomes.slice(0, 2).map(effectsOf),
      );
    },
  );

  test.for([...SAMPLES.entries()])('treats file %i alike among merged files', async ([, parts]) => {
    const file = fileOf(parts.filter(([kind]) => !NOT_MERGED.includes(kind)));
    const outcomes = await bootWithDrive(suite, [directly(file), directly(await merge(file))]);
    const [alone, merged] = outcomes.map(mergedEffectsOf);
    expect(merged, JSON.stringify(parts)).toEqual(alone);
    const scripts = outcomes[1]?.output.filter((line) =>
      /^(?:other|script|untyped|template|failing)-/.test(line),
    );
    expect([scripts?.at(0), scripts?.at(-1)]).toEqual(['other-before', 'other-after']);
  });

  test('keeps the order of scripts and runcmd within each of two merged files', async () => {
    const base = fileOf([['config'], ['script', 'setup.sh']]);
    const app = fileOf([['boothook'], ['perOnce'], ['script', 'install.sh'], ['config']]);
    const [outcome] = await bootWithDrive(suite, [directly(await merge(base, app))]);
    const [install, runOfBase, runOfApp, setup] = ['script-2', 'run config-0', 'run config-3', 'script-1'];
    expect(outcome?.output.filter((line) => /^(?:script|run)/.test(line))).toEqual([
      install,
      runOfBase,
      runOfApp,
      setup,
    ]);
  });
});
