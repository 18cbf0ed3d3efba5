import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runInThisContext } from 'node:vm';
import { rolldown } from 'rolldown';
import { formatScenario, parseScenario } from '../../../packages/raft-core/test/scenarios/scenario-parser.ts';
import { CORE } from './catalogue.ts';
import type { Mutant } from './mutant.ts';
import { type Patch, patched } from './patch.ts';

type Runner = typeof import('../../../packages/raft-core/test/scenarios/scenario-runner.ts');

const pathOf = (file: string) => fileURLToPath(new URL(file, CORE));

/** Whether the mutant's scenario fails as it would in `scenarios.test.ts`: by a check, or by another trace. */
export async function failsScenario(mutant: Patch & Pick<Mutant, 'scenario'>): Promise<boolean> {
  const text = readFileSync(pathOf(`test/scenarios/${mutant.scenario}.txt`), 'utf8');
  const scenario = parseScenario(text);
  const { runScenario } = await bundleRunner(mutant);
  try {
    return formatScenario(runScenario(scenario)) !== text;
  } catch {
    return true;
  }
}

/** A bundle takes much less time than importing each module anew, which matters with so many mutants. */
async function bundleRunner(mutant: Patch): Promise<Runner> {
  const id = pathOf(`src/${mutant.file}`);
  const source = patched(mutant, readFileSync(id, 'utf8'));
  await using bundle = await rolldown({
    input: pathOf('test/scenarios/scenario-runner.ts'),
    plugins: [{ name: 'mutant', load: { filter: { id }, handler: () => source } }],
    tsconfig: false,
    treeshake: false,
  });
  const { output } = await bundle.generate({ format: 'cjs', minify: false });
  const exports = {};
  runInThisContext(`(exports) => { 'use strict'; ${output[0].code} }`)(exports);
  return exports as Runner;
}
