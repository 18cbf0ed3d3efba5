import { afterEach, expect, test, vi } from 'vitest';
import { runCommandLine } from '../../../src/tools/metadctl/command-line.ts';
import { withOwnNames, withOwnVerb } from '../../../src/tools/metadctl/habits.ts';
import { buildProgram } from '../../../src/tools/metadctl/program.ts';

const OPTIONS = { print: () => undefined, interruption: () => AbortSignal.abort() };
const program = buildProgram(OPTIONS);

afterEach(() => vi.restoreAllMocks());

function understood(line: string): string {
  return withOwnVerb(program, withOwnNames(line.split(' '))).join(' ');
}

async function run(line: string): Promise<{ code: number; output: string }> {
  let output = '';
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      output += text;
      return true;
    });
  return { code: await runCommandLine(line.split(' '), OPTIONS), output };
}

test.each([
  ['health -o json', 'check health -o json'],
  ['member list --context lab', 'status --context lab'],
  ['endpoint status', 'status'],
  ['host rm rm', 'host remove rm'],
  ['hosts ls', 'host list'],
  ['member delete 3', 'member remove 3'],
  ['token add ci', 'token create ci'],
  ['help host rm', 'host remove --help'],
  ['host help add', 'host add --help'],
  ['help delete /a --context', 'delete /a --help'],
])('%s means %s', (typed, meant) => {
  expect(understood(typed)).toBe(meant);
});

test.each(['get rm', 'put help ls', 'constructor', 'snapshot --insecure', 'token rm ci'])(
  '%s stays as it is',
  (line) => {
    expect(understood(line)).toBe(line);
  },
);

test('no habit hides a command', () => {
  const lines = program.commands.flatMap((group) => [
    group.name(),
    ...group.aliases(),
    ...group.commands.map((one) => `${group.name()} ${one.name()}`),
  ]);
  expect(lines.map(understood)).toEqual(lines);
});

test.each([
  ['help', 0, /^Usage: metadctl \[options\] \[command\]/],
  ['version', 0, /^metadctl \d+\.\d+\.\d+\n$/],
  ['snapshot save now.db', 2, /^metadctl: unknown command 'snapshot save'; .* metadctl backup FILE\n$/],
  ['bootstrap', 2, /metadctl init ADDRESS.*metadctl found/],
  ['del /a', 2, /with all that is below it, run metadctl delete PATH/],
])('%s ends with %i', async (line, code, output) => {
  expect(await run(line)).toEqual({ code, output: expect.stringMatching(output) });
});

test("the help has a command's own options before those of the connection", async () => {
  expect((await run('help member add')).output).toMatch(
    /\nOptions:\n {2}--learner.*--help.*\nCommon options:\n {2}--endpoints/s,
  );
});
