import { readFileSync } from 'node:fs';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { parse, parseDocument } from 'yaml';
import { ContextFile } from '../../integrations/metadctl/src/framework/context-file.ts';
import { formatYaml } from '../../integrations/operator-shared/src/files/format-yaml.ts';
import { documentOf } from '../../packages/metad-api/src/core/render/document.ts';
import { renderDocument } from '../../packages/metad-api/src/core/render/render.ts';
import { jsonOf } from '../../packages/metad-api/src/vm/boot-files/files/value.ts';
import { readYaml } from '../../packages/metad-api/src/vm/boot-files/files/yaml-file.ts';
import { findCloudInitFault } from '../../packages/metad-api/src/vm/boot-files/user-data/cloud-init.ts';
import { CLOUD_CONFIGS } from '../../packages/metad-api/test/support/cloud-configs.ts';
import { ROOT, sh } from './shell.ts';

// PyYAML, the parser of cloud-init, checks the same user-data as we do, and reads the YAML that we write.

const PYTHON = '/var/cache/metad-tests/pyyaml';
/** cloud-init adds one tag to the safe loader. */
const LOAD = `
import json, sys, yaml
yaml.SafeLoader.add_constructor("tag:yaml.org,2002:python/unicode", yaml.SafeLoader.construct_scalar)
def load(text):
    try:
        return yaml.safe_load(text)
    except (yaml.YAMLError, ValueError):
        return None
print(json.dumps([load(text) for text in json.loads(sys.argv[1])], default=str))`;

beforeAll(async () => {
  await sh('python3 -m venv "$1" && "$1/bin/pip" install --no-compile --upgrade PyYAML', PYTHON);
});

test('PyYAML drops exactly the files that get a warning, and finds the same values in loose ones', async () => {
  const texts = CLOUD_CONFIGS.map(([text]) => `#cloud-config\n${text}\n`);
  const loaded: unknown[] = JSON.parse(
    await sh('"$1/bin/python" -c "$2" "$3"', PYTHON, LOAD, JSON.stringify(texts)),
  );
  const isRead = (text: string) => findCloudInitFault('text/cloud-config', text) === null;
  expect(texts.filter(isRead)).toEqual(texts.filter((_, at) => loaded[at] !== null));
  const loose = texts.flatMap((text, at) => {
    const file = readYaml(Buffer.from(text), 4000);
    return file.type === 'read' && parseDocument(text, { uniqueKeys: false }).errors.length > 0
      ? [[JSON.parse(jsonOf(file.value)), loaded[at]]]
      : [];
  });
  expect(loose.length).toBeGreaterThan(3);
  for (const [ours, theirs] of loose) expect(ours).toEqual(theirs);
});

async function loadFile(path: string): Promise<unknown> {
  const script = 'import json, sys, yaml; print(json.dumps(yaml.safe_load(open(sys.argv[1]))))';
  return JSON.parse(await sh('"$1/bin/python" -c "$2" "$3"', PYTHON, script, path));
}

test.for(['metadata', 'manage', 'cluster'])('PyYAML reads docs/openapi/%s.yaml as we do', async (port) => {
  const path = `${ROOT}/docs/openapi/${port}.yaml`;
  expect(await loadFile(path)).toEqual(parse(readFileSync(path, 'utf8'), { merge: true, maxAliasCount: -1 }));
});

test('PyYAML reads the responses of a node and the output of metadctl', async () => {
  const words =
    'off No y ~ null = << 007 0o7 0b1 0x_f 1_000 1_ 1. .5 1e3 .inf 52:54:00:12:34:56 1:30.5 2027-01-31 2027-01-31T09:30:00Z';
  const texts = [...words.split(' '), '', 'a\x85b', 'a\u2028b', ' a\n\tb\n', '\x7f', '😀'];
  const document = { ...Object.fromEntries(texts.map((text) => [text, text])), numbers: [1e-7, 1e21, 2.5] };
  const written = JSON.stringify([
    renderDocument(documentOf(document), { format: 'yaml', pretty: false }),
    formatYaml(document),
  ]);
  expect(JSON.parse(await sh('"$1/bin/python" -c "$2" "$3"', PYTHON, LOAD, written))).toEqual([
    document,
    document,
  ]);
});

test('PyYAML reads the contexts of metadctl', async () => {
  const path = (await sh('mktemp')).trim();
  onTestFinished(async () => void (await sh('rm "$1"', path)));
  vi.stubEnv('METADCTL_CONFIG', path);
  const context = { endpoints: '127.0.0.1:9611' };
  for (const name of ['off', 'no']) await new ContextFile().setAndUse(name, context);
  expect(await loadFile(path)).toEqual({ current: 'no', contexts: { off: context, no: context } });
});
