import { LAYERS } from './layout-rules.ts';
import { CHAIN, type Texts } from './rule.ts';

/**
 * A small repository that keeps every rule, although some of it looks like a breach. Each example changes it in one way, so a
 * rule can refuse the example for no other reason.
 */
export const SOUND: Texts = {
  ...Object.fromEntries([
    ...CHAIN.map((name) => [`packages/${name}/package.json`, '{}']),
    ...CHAIN.map((name) => [`packages/${name}/DESIGN.md`, '']),
    ...Object.entries(LAYERS).flatMap(([folder, layers]) =>
      layers.map((name) => [`${folder}/${name}/one.ts`, '']),
    ),
  ]),
  '.ci/run': '',
  LICENSE: '',
  'README.md': '[license](LICENSE#terms), [examples](examples/), [Raft](https://raft.github.io), [top](#top)',
  'examples/start.mjs': '',
  'packages/raft-core/src/index.ts': "import './log.ts'; // No Date is used.\nconst role = 'async learner';",
  'packages/kv-store/src/index.ts': "export { open } from './open.ts';",
  'packages/metad-api/package.json': '{ "dependencies": { "@metad/kv-store": "workspace:*", "zod": "4" } }',
  'packages/metad-api/src/index.ts':
    "import '@metad/kv-store/internal';\nimport 'zod/mini';\nimport 'node:fs';",
  'packages/metad-api/src/problem.ts': [
    "if (error.message === '' || typeof error.message === 'string') log(error.message.slice(0, 200));",
    'sync().catch((error) => fail(error));',
  ].join('\n'),
  'packages/kv-store/test/log/one.test.ts': '',
  'packages/kv-store/test/log/one.crash.test.ts': '',
  'packages/kv-store/test/support/fixtures.ts': '',
  'packages/cluster-api/src/internal.ts': "export { SETTINGS } from './config/one.ts';",
  'integrations/metadctl/src/program.ts':
    "import '@metad/cluster-api/internal';\nimport '../../operator-shared/src/one.ts';",
  'packages/metad-api/src/vm/hosts/one.ts':
    "import '@metad/kv-store/internal/vm';\nimport '../../core/view/one.ts';",
  'test/open.test.ts': "expect(open).not.toThrow();\nexpect(close).toThrow('closed');",
};
