import { gzipSync } from 'node:zlib';
import { MERGE_LEVEL } from '@metad/kv-store/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { hostNode } from '../../../packages/metad-api/test/support/host-calls.ts';
import { seeds } from '../../runner/effort.ts';
import { consume } from './consume.ts';

// A node joins up to five files, and the cloud-init of Debian 12 and 13 must do what docs/operations/profiles.md says.

const STACKS = 40;
const VARIABLE = '{{ ds.meta_data.role }}';

const word = fc.constantFrom('a', 'b', 'c', 'grüße ✓', '--=_metad_=', 'ROLE');
const scalar = fc.oneof(word, fc.nat(9), fc.boolean(), fc.constant(null));
const some = (shape: Record<string, fc.Arbitrary<unknown>>) => fc.record(shape, { requiredKeys: [] });
const list = fc.array(fc.oneof(word, fc.tuple(word, word), some({ name: word })), { maxLength: 3 });
const inner = some({ list, scalar, deep: some({ list, scalar }) });
const part = fc.record({
  kind: fc.constantFrom('config', 'config', 'config', 'script', 'boothook'),
  config: some({ list, scalar, inner }),
  isTemplate: fc.boolean(),
});
const file = fc.record({
  parts: fc.oneof(fc.tuple(part), fc.tuple(part), fc.tuple(part, part)),
  isGzip: fc.boolean(),
  merge: fc.nat(7).map((n) => n !== 3),
});
type File = typeof file extends fc.Arbitrary<infer Value> ? Value : never;

function bytesOf({ parts, isGzip }: File, at: number): Buffer {
  const texts = parts.map(({ kind, config, isTemplate }, i) => {
    const script = `#!/bin/sh\necho ${kind} ${at}.${i} ROLE >> /run/effects\n`;
    const text = {
      script,
      boothook: `#cloud-boothook\n${script}`,
      config: `#cloud-config\n${JSON.stringify(config, null, 1)}`,
    }[kind];
    // cloud-init 22.4 renders no boothook, even as a single file.
    return isTemplate && kind !== 'boothook'
      ? `## template: jinja\n${text.replaceAll('ROLE', VARIABLE)}`
      : text.replaceAll('ROLE', 'web');
  });
  const encoded = texts.map(
    (text) => `--own\nContent-Transfer-Encoding: base64\n\n${Buffer.from(text).toString('base64')}\n`,
  );
  const multipart = `Content-Type: multipart/mixed; boundary="own"\nMIME-Version: 1.0\n\n${encoded.join('')}--own--\n`;
  const bytes = Buffer.from(texts.length > 1 ? multipart : texts.join(''));
  return isGzip ? gzipSync(bytes) : bytes;
}

function merged(earlier: unknown, later: unknown): unknown {
  if (Array.isArray(later)) return Array.isArray(earlier) ? [...earlier, ...later] : later;
  if (typeof later !== 'object' || later === null) return later;
  const entries = Object.entries(later).map(([key, value]) => [key, merged(Object(earlier)[key], value)]);
  return { ...Object(earlier), ...Object.fromEntries(entries) };
}

function promised(stack: readonly File[]) {
  const first = stack.findLastIndex(({ merge }) => !merge);
  const parts = stack.flatMap((one, at) =>
    at < first ? [] : one.parts.map((each, i) => ({ ...each, line: `${each.kind} ${at}.${i} web` })),
  );
  const of = (kind: string) => parts.filter((one) => one.kind === kind);
  const config = of('config')
    .map((one) => one.config)
    .reduce<unknown>(merged, {});
  return {
    config: JSON.parse(JSON.stringify(config).replaceAll('ROLE', 'web')),
    effects: [...of('boothook'), ...of('script')].map(({ line }) => line),
    complaints: [],
  };
}

test.for(seeds(2))(
  'lists are joined, later values win, and all scripts run in order (seed %i)',
  async (seed) => {
    const joined = fc
      .array(file, { minLength: 2, maxLength: 5 })
      .filter((stack) => stack.at(-1)?.merge === true);
    const stacks = await fc.sample(joined, { seed, numRuns: STACKS });
    const { node, must } = hostNode({ level: MERGE_LEVEL });
    const served = [];
    for (const stack of stacks) {
      const bodies = stack.map((one, at) => ({
        merge: one.merge,
        cloudInit: { 'user-data': { base64: bytesOf(one, at).toString('base64') } },
      }));
      const own = bodies.pop();
      for (const [at, body] of bodies.entries()) await must(`PUT /v1/profiles/p${at}`, body);
      await must('PUT /v1/hosts/vm', {
        addresses: ['10.0.0.1'],
        profiles: bodies.map((_, at) => `p${at}`),
        ...own,
      });
      const response = await node.metadata('/nocloud/user-data', { client: '10.0.0.1' });
      served.push({ bytes: Buffer.from(await response.arrayBuffer()) });
    }
    for (const suite of ['bookworm', 'trixie']) {
      const outcomes = (await consume(suite, served)).map((one) => ({
        ...one,
        effects: one.effects.filter((line) => /^(?:script|boothook) /.test(line)),
      }));
      expect(outcomes, suite).toEqual(stacks.map(promised));
    }
  },
);
