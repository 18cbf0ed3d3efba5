import { afterEach, expect, test, vi } from 'vitest';
import { runCommandLine } from '../../../src/tools/metadctl/command-line.ts';
import { complete } from '../../../src/tools/metadctl/completion/completion-candidates.ts';
import {
  splitLeadingOptions,
  withOptions,
  withOwnNames,
  withOwnVerb,
} from '../../../src/tools/metadctl/habits.ts';
import { buildProgram } from '../../../src/tools/metadctl/program.ts';

const OPTIONS = { print: () => undefined, interruption: () => AbortSignal.abort() };
const program = buildProgram(OPTIONS);

afterEach(() => vi.restoreAllMocks());

function understood(line: string): string {
  const [leading, rest] = splitLeadingOptions(line.split(' '));
  return withOptions(program, withOwnVerb(program, withOwnNames(rest)), leading).join(' ');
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
  ['--context lab member list', 'status --context lab'],
  [
    '--insecure --endpoints=a:1 -o json host rm web-1',
    'host remove --insecure --endpoints=a:1 -o json web-1',
  ],
  ['--context get rm /a --context', 'rm --context get /a --context'],
  ['help host rm', 'host remove --help'],
  ['host help add', 'host add --help'],
  ['help delete /a --context', 'delete /a --help'],
])('%s means %s', (typed, meant) => {
  expect(understood(typed)).toBe(meant);
});

test.each([
  'get rm',
  'backup list',
  'backup list --force',
  'get host',
  'get host --as web-1',
  'put host web-1',
  'put help ls',
  'constructor',
  'snapshot --insecure',
  'token rm ci',
  'range set 10.0.0.0/8',
])('%s stays as it is', (line) => {
  expect(understood(line)).toBe(line);
});

test('the value of an option before the command is completed, and is not taken for a command', async () => {
  expect(await complete(program, ['-o', 'y'])).toEqual(['yaml']);
  expect(await complete(program, ['--context', 'host', 'sta'])).toEqual(['status']);
});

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
  ['bootstrap', 2, /metadctl init ADDRESS.*metadctl member bootstrap/],
  ['network add lan', 2, /metadctl network set NAME\n$/],
  ['profiles create web', 2, /metadctl profile set NAME\n$/],
  ['profile add web', 2, /metadctl profile set NAME\n$/],
  ['range add 10.0.0.0/8', 2, /metadctl range replace RANGE\n$/],
  ['backup list /srv/backups', 2, /^metadctl: unknown command 'backup list'; .* metadctl backups PLACE\n$/],
  ['invitation create', 2, /metadctl member invite\n$/],
  ['backup verify now.backup', 2, /metadctl verify FILE\n$/],
  ['add-learner 4', 2, /metadctl member add ID ADDRESS --learner\n$/],
  ['rule list', 2, /metadctl host show ADDRESS; .* host edit NAME with --path, --allow or --forbid\n$/],
  ['lease grant 5', 2, /values do not expire/],
  ['delete host web-1', 2, /metadctl host remove NAME\n$/],
  ['get /a --prefix', 2, /^metadctl: unknown option '--prefix'; .* all that is below it\n$/],
  ['get /a --cacert=ca.crt', 2, /pass --ca FILE\n$/],
  ['get /a --keys-only', 2, /metadctl list PATH\n$/],
  ['get /a --keys_only', 2, /metadctl list PATH\n$/],
  ['put /a b --dry-rum', 2, /unknown option '--dry-rum'\n\(Did you mean --dry-run\?\)/],
  ['get /a --dry-run', 2, /unknown option '--dry-run'/],
  ['get /a --token_file', 2, /option '--token-file <path>' argument missing/],
  ['--endpoints ftp://a get /a', 2, /--endpoints: expected HOST:PORT/],
  ['--context lab stauts', 2, /unknown command 'stauts'/],
  ['del /a', 2, /with all that is below it, run metadctl delete PATH/],
])('%s ends with %i', async (line, code, output) => {
  expect(await run(line)).toEqual({ code, output: expect.stringMatching(output) });
});

test("the help has a command's own options before those of the connection", async () => {
  expect((await run('help member add')).output).toMatch(
    /\nOptions:\n {2}--learner.*--help.*\nCommon options:\n {2}--endpoints/s,
  );
});

test.each([
  ['member', 'cluster'],
  ['member add', 'init --add'],
  ['member add', 'member invite'],
  ['member invite', 'cluster add-learner'],
  ['member replace', 'cluster replace'],
  ['member move', 'cluster move'],
  ['restore', 'cluster restore'],
  ['backup', 'backups'],
  ['backups', 'backup-place list'],
  ['backup-place', 'backups'],
  ['range replace', 'range edit'],
  ['invitation', 'member invite'],
])('the help of %s names its twin %s', async (command, twin) => {
  expect((await run(`help ${command}`)).output).toContain(`metadctl ${twin}`);
});
