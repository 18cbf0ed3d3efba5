import { expect, test } from 'vitest';
import { buildProgram } from '../../integrations/metadctl/src/program.ts';
import { metadctl } from '../harness/metadctl.ts';

// Types the options of metadctl as a user would. Every line ends in a usage error, so no command runs.

const program = buildProgram({ print: () => undefined, interruption: () => AbortSignal.abort() });
type Option = (typeof program)['options'][number];

function optionsOf(
  command: typeof program,
  words: readonly string[],
): { words: readonly string[]; option: Option }[] {
  return [
    ...command.options.filter(({ long }) => long !== '--version').map((option) => ({ words, option })),
    ...command.commands.flatMap((one) => optionsOf(one, [...words, one.name()])),
  ];
}

test('every option is accepted with hyphens and with underscores', async () => {
  const options = optionsOf(program, []);
  expect(options.map(({ words, option }) => [...words, option.long].join(' '))).toContain(
    'host add --dry_run',
  );
  for (const { words, option } of options) {
    const name = option.long?.slice(2) ?? '';
    for (const flag of new Set([`--${name.replaceAll('_', '-')}`, `--${name.replaceAll('-', '_')}`])) {
      const line = [...words, flag].join(' ');
      // Commander reports the first option that it does not know.
      const { code, output } = await metadctl(...words, flag, ...(option.required ? [] : ['--invented']));
      expect(code, line).toBe(2);
      expect(output, line).toMatch(
        option.required ? /argument missing/ : /unknown option '--invented'|required option/,
      );
    }
  }
});
