import { expect, test } from 'vitest';
import { jsonOf } from '../../packages/metad-api/src/boot/files/value.ts';
import { readYaml } from '../../packages/metad-api/src/boot/files/yaml-file.ts';
import { findCloudInitFault } from '../../packages/metad-api/src/boot/user-data/cloud-init.ts';
import { CLOUD_CONFIGS } from '../../packages/metad-api/test/support/cloud-configs.ts';
import { sh } from './shell.ts';

// PyYAML, the parser of cloud-init, checks the same user-data as we do.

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

test('PyYAML drops exactly the files that get a warning, and finds the same values in loose ones', async () => {
  await sh('python3 -m venv "$1" && "$1/bin/pip" install --no-compile --upgrade PyYAML', PYTHON);
  const texts = CLOUD_CONFIGS.map(([text]) => `#cloud-config\n${text}\n`);
  const loaded: unknown[] = JSON.parse(
    await sh('"$1/bin/python" -c "$2" "$3"', PYTHON, LOAD, JSON.stringify(texts)),
  );
  const isRead = (text: string) => findCloudInitFault('text/cloud-config', text) === null;
  expect(texts.filter(isRead)).toEqual(texts.filter((_, at) => loaded[at] !== null));
  const loose = texts.flatMap((text, at) => {
    const file = readYaml(Buffer.from(text), 4000);
    return file.type === 'read' && file.hasPyYamlOnlyForms
      ? [[JSON.parse(jsonOf(file.value)), loaded[at]]]
      : [];
  });
  expect(loose.length).toBeGreaterThan(3);
  for (const [ours, theirs] of loose) expect(ours).toEqual(theirs);
});
