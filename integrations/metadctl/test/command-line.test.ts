import { expect, test } from 'vitest';
import { listening } from '../../../packages/metad-api/test/support/listening.ts';
import { metadctl } from '../../../test/harness/metadctl.ts';
import { complete } from '../src/completion/completion-candidates.ts';
import { buildProgram } from '../src/program.ts';

/** Starts a node that responds to every request with its status. Returns a function that runs a command against it. */
async function nodeOf(release: string | undefined) {
  const requests: string[] = [];
  const { port } = await listening((request, response) => {
    requests.push(`${request.method} ${request.url}`);
    response.writeHead(200, { 'content-type': 'application/json' });
    response.end(JSON.stringify({ Ok: { id: 7, release, membership_config: {} } }));
  });
  const run = (line: string) => metadctl('--endpoints', `127.0.0.1:${port}`, ...line.split(' '));
  return { run, requests };
}

test.for([
  ['put /a b --dry-rum', /unknown option '--dry-rum'\n\(Did you mean --dry-run\?\)/],
  ['get /a --dry-run', /unknown option '--dry-run'/],
  ['get /a --token_file', /option '--token-file <path>' argument missing/],
  ['get /a --token-file', /option '--token-file <path>' argument missing/],
  ['--endpoints=ftp://a get /a', /--endpoints: expected HOST:PORT/],
  ['-o json stauts', /unknown command 'stauts'; --help lists the commands\n\(Did you mean status\?\)/],
  ['lock / -- true', /argument 'name'\. Expected a path such as \/locks\/backup/],
  ['lock /a --ttl 25h -- true', /--ttl.*from 1s to 24h/],
  ['lock /a --ttl 0s -- true', /--ttl.*from 1s to 24h/],
  ['lock /a --holder= -- true', /--holder.*1 to 128 printable characters/],
  ['rm /a', /unknown command 'rm'/],
  ['status --endpoint a:1', /unknown option '--endpoint'\n\(Did you mean --endpoints\?\)/],
  ['backup list', /backup has no subcommand "list".* pass \.\/list\n$/],
  ['backup status --force', /backup has no subcommand "status".* pass \.\/status\n$/],
] as const)('%s is a usage error, and sends no request', async ([line, message]) => {
  const { run, requests } = await nodeOf('0.11.0');
  expect(await run(line)).toEqual({ code: 2, output: expect.stringMatching(message) });
  expect(requests).toEqual([]);
});

test.for(['status', 'get /a', 'put /a b', 'host list', 'member remove 3', 'backup -', 'gateway list'])(
  '%s refuses a node that is too old, and names the upgrade step',
  async (line) => {
    for (const release of [undefined, '0.9.0']) {
      const { run, requests } = await nodeOf(release);
      expect(await run(line)).toEqual({
        code: 1,
        output: expect.stringMatching(
          /^metadctl: node 7 runs a release older than 0\.11\.0; upgrade all nodes to 0\.11\.0 first, or stop all nodes/,
        ),
      });
      expect(requests).toEqual(['GET /v1/cluster/status']);
    }
  },
);

test('the value of an option before the command is completed, and is not taken for a command', async () => {
  const program = buildProgram({ print: () => undefined, interruption: () => AbortSignal.abort() });
  expect(await complete(program, ['-o', 'y'])).toEqual(['yaml']);
  expect(await complete(program, ['--context', 'host', 'sta'])).toEqual(['status']);
});
