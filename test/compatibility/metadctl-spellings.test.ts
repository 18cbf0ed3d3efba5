import { expect, test } from 'vitest';
import { findCommand } from '../../packages/cluster-api/src/tools/metadctl/habits.ts';
import { buildProgram } from '../../packages/cluster-api/src/tools/metadctl/program.ts';
import { metadctl, metadctlOk } from '../harness/metadctl.ts';
import { readReleases } from './release.ts';

// Types the released commands and options of metadctl as a user would. Every line ends in a usage error or in the help,
// so no command runs.

const program = buildProgram({ print: () => undefined, interruption: () => AbortSignal.abort() });

/** Such as `host add --dry_run`. */
const released = new Set(
  readReleases().flatMap(({ surface }) =>
    Object.entries(surface.commands).flatMap(([path, names]) =>
      (names.match(/--(?!(help|version)\b)\S+/g) ?? []).map(
        (flag) => `${path.replace('metadctl ', '')} ${flag}`,
      ),
    ),
  ),
);

test('every released option is accepted with hyphens and with underscores', async () => {
  expect(released).toContain('range set --dry_run');
  for (const line of released) {
    const words = line.split(' ');
    const name = words.pop()?.slice(2) ?? '';
    const [hyphens, underscores] = [`--${name.replaceAll('_', '-')}`, `--${name.replaceAll('-', '_')}`];
    const option = findCommand(program, words).command.options.find(({ long }) => long === underscores);
    expect(option, line).toBeDefined();
    for (const flag of new Set([hyphens, underscores])) {
      // Commander reports the first option that it does not know.
      const { code, output } = await metadctl(...words, flag, ...(option?.required ? [] : ['--invented']));
      expect(code, line).toBe(2);
      expect(output, line).toMatch(
        option?.required ? /argument missing/ : /unknown option '--invented'|required option/,
      );
    }
  }
});

test.each([
  ['found', 'member bootstrap'],
  ['member invitations', 'invitation list'],
  ['member revoke', 'invitation revoke'],
  ['gateway off', 'gateway mute'],
  ['gateway on', 'gateway unmute'],
  ['identity off', 'identity disable'],
  ['range set', 'range replace'],
])('%s is a hidden name of %s', async (earlier, current) => {
  const helpOf = async (words: readonly string[]) =>
    (await metadctlOk(...words, '--help')).replace(/^Usage:.*/, '');
  const words = earlier.split(' ');
  expect(await helpOf(words)).toBe(await helpOf(current.split(' ')));
  expect(await helpOf(words.slice(0, -1))).not.toMatch(new RegExp(`^ {2}(\\S+\\|)?${words.at(-1)} `, 'm'));
});
