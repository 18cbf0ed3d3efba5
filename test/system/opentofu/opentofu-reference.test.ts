import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { MODULE } from '../../../release/go.ts';
import { PROVIDER_SOURCE } from '../../../release/provider.ts';
import { readTexts, SCHEMA_COMMAND } from '../../../release/provider-reference.ts';
import { useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS, runGo } from '../../harness/go.ts';
import { skipFor } from '../../runner/skips.ts';
import { installProvider, missingTofu, Workspace } from './workspace.ts';

// The schema and the examples in the provider's reference, as OpenTofu sees them.

const cluster = useCluster();
const EXAMPLES = Object.entries(readTexts(MODULE, 'examples'));
const textsOf = (pattern: RegExp): string[] =>
  EXAMPLES.flatMap(([path, text]) => (pattern.test(path) ? text : []));

let env: NodeJS.ProcessEnv;

describe("the provider's reference", { ...skipFor(missingTofu), timeout: GO_LIMIT_MS }, () => {
  beforeAll(async () => {
    env = await installProvider(cluster.scratch('home'));
  });

  test('is made of the schema that OpenTofu gets', async () => {
    const tofu = await Workspace.open(cluster.scratch('schema'), env, '');
    const real = JSON.parse(await tofu.ok('providers', 'schema', '-json')).provider_schemas[PROVIDER_SOURCE];
    expect(JSON.parse(await runGo('go', ...SCHEMA_COMMAND)).provider_schemas.metad).toEqual(real);
  });

  test('has examples that are valid and formatted', async () => {
    const tofu = await Workspace.open(cluster.scratch('valid'), env, '');
    writeFileSync(join(tofu.folder, 'main.tf'), textsOf(/\.tf$/).join('\n'));
    expect(await tofu.ok('validate')).toContain('The configuration is valid.');
    await tofu.ok('fmt', '-check');
  });

  test('has resources that can be applied, and imported with its commands', async () => {
    await cluster.form(1);
    const endpoints = `127.0.0.1:${cluster.node(1).ports.manage}`;
    const own = { ...env, METADCTL_ENDPOINTS: endpoints, TF_VAR_join_token: 'a', TF_VAR_password: 'b' };
    const open = () => Workspace.open(cluster.scratch('state'), own, textsOf(/resource\.tf$/).join('\n'));
    expect(await (await open()).apply()).not.toContain('Warning');

    const tofu = await open();
    const commands = textsOf(/import\.sh$/).flatMap((text) => text.match(/(?<=^tofu ).*/gm) ?? []);
    expect(commands).toHaveLength(6);
    for (const command of commands) await tofu.ok(...command.split(' '));
  });
});
