import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { AGENT_PACKAGE, BUILD_FLAGS, MODULE, missingGo } from '../../release/go.ts';
import {
  CHECKSUM_FILE,
  readTexts,
  referenceChecksum,
  SCHEMA_COMMAND,
  stageReference,
} from '../../release/provider-reference.ts';
import { GO_LIMIT_MS, OTHER_PACKAGES, PROVIDER_PACKAGES, runGo } from '../harness/go.ts';
import { LONG_ONLY, skipFor } from '../runner/skips.ts';

// Go's own checks of the provider, and its reference. They are not in go.test.ts, because the plugin framework compiles for a minute.

describe("the provider's Go code", { ...skipFor(missingGo), timeout: GO_LIMIT_MS }, () => {
  test('passes go vet', async () => {
    expect(await runGo('go', 'vet', ...BUILD_FLAGS, ...PROVIDER_PACKAGES)).toBe('');
  });

  test('passes go test', async () => {
    expect(await runGo('go', 'test', ...BUILD_FLAGS, '-vet=off', ...PROVIDER_PACKAGES)).toMatch(/^ok/m);
  });

  test('adds no module to the agent, or to what go.test.ts compiles', async () => {
    expect(OTHER_PACKAGES).toContain(AGENT_PACKAGE);
    const imported = await runGo('go', 'list', '-deps', '-test', ...OTHER_PACKAGES);
    // The gateway makes its system calls with x/sys.
    expect(imported).not.toMatch(/hashicorp|grpc|^golang\.org\/x\/(?!sys\/)|integrations\/provider/m);
    expect(await runGo('go', 'list', '-deps', AGENT_PACKAGE)).not.toMatch(/^golang\.org\/x\//m);
  });
});

describe("the provider's reference", { ...skipFor(missingGo), timeout: GO_LIMIT_MS }, () => {
  let schema: string;
  const pages = readTexts(MODULE, 'docs');

  beforeAll(async () => {
    schema = await runGo('go', ...SCHEMA_COMMAND);
  }, GO_LIMIT_MS);

  test('is up to date', () => {
    const advice = 'run `node release/provider-reference.ts`';
    expect(readFileSync(CHECKSUM_FILE, 'utf8'), advice).toBe(referenceChecksum(schema));
  });

  test('has an example on each page, a link to it, and a description of each attribute', () => {
    const { resource_schemas, data_source_schemas } = JSON.parse(schema).provider_schemas.metad;
    const types = [...Object.keys(resource_schemas), ...Object.keys(data_source_schemas)];
    expect(Object.keys(pages)).toHaveLength(types.length + 1);
    for (const [path, text] of Object.entries(pages)) {
      expect(text, path).toContain('## Example Usage');
      if (path !== 'docs/index.md')
        expect(pages['docs/index.md']).toContain(`(${path.replace('docs/', '')})`);
      for (const attribute of text.match(/^- `.*/gm) ?? ['no attribute'])
        expect(attribute, path).toMatch(/^- `\w+` \(.+?\) \S/);
    }
  });

  test('is what tfplugindocs generates', LONG_ONLY, async () => {
    const work = mkdtempSync(join(tmpdir(), 'metad-reference-'));
    onTestFinished(() => rmSync(work, { recursive: true }));
    await runGo('go', ...stageReference(schema, work));
    expect(readTexts(work, 'docs')).toEqual(pages);
  });
});
