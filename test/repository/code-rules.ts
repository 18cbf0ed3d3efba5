import { basename } from 'node:path';
import { eachAt, type File, hits, type Rule, sourcesIn, testsIn } from './rule.ts';

const MAX_FILE_LINES = 500;
const SOURCE = 'packages/kv-store/src/tree.ts';
const TEST = 'packages/kv-store/test/tree.test.ts';

const IMPURE = [
  /\bDate\b|\bMath\.random\b|\bperformance\b|\bset(?:Timeout|Interval|Immediate)\b|\bqueueMicrotask\b/g,
  /\basync\b|\bawait\b|\bPromise\b/g,
  /\b(?:process|globalThis)\b|\b(?:Buffer|console)\./g,
];

const CLIENT = 'packages/metad-api/src/client/';
/** Node.js 20 has neither. */
const TOO_RECENT = [/\.getOrInsert/g, /\busing \w+ =/g];

const UNFINISHED = [
  /@ts-(?:ignore|nocheck|expect-error)|biome-ignore-all/g,
  /\b(?:TODO|FIXME|XXX|HACK)\b/g,
  /not implemented/gi,
];

/** A function with an empty body. */
const NOTHING = String.raw`(?:async\s+)?(?:\([^)]*\)|\w+)\s*(?::[^=]*)?=>\s*(?:undefined|null|void 0|\{\s*(?:return;?)?\s*\})`;
/** Arguments with up to three levels of parentheses. */
const ARGUMENTS = String.raw`(?:[^()]|\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\))*`;
/** Code that drops an error without a trace. */
const SWALLOWING = [
  /\bcatch\s*(?:\([^)]*\)\s*)?\{\s*\}/g,
  new RegExp(String.raw`\.catch\(\s*(?:${NOTHING})\s*,?\s*\)`, 'g'),
  new RegExp(String.raw`\.then\(${ARGUMENTS},\s*(?:${NOTHING})\s*,?\s*\)`, 'g'),
];

/** The text of an error or of a warning. */
const MESSAGE = String.raw`(?:\b(?:message|warning)\b|\b(?:reasonOf|messageOf)\([\w.]+\)|\bString\((?:error|err|cause)\))`;
const SEARCHES =
  'includes|startsWith|endsWith|indexOf|lastIndexOf|search|match|matchAll|replace|replaceAll|split';
/** Code that depends on the words of a message. */
const MATCHING = [
  new RegExp(String.raw`${MESSAGE}\s*\??\.(?:${SEARCHES})\(`, 'g'),
  new RegExp(String.raw`\.(?:test|exec)\(\s*[\w.?]*${MESSAGE}`, 'g'),
  new RegExp(String.raw`(?<!typeof [\w.?]*)${MESSAGE} [!=]== (?:'…'|\x60)`, 'g'),
  // The `reason` of a `Problem` is a code, so a comparison is allowed. Other reasons are sentences.
  new RegExp(String.raw`\breason\s*\??\.(?:${SEARCHES})\(|\.(?:test|exec)\(\s*[\w.?]*\breason\b`, 'g'),
  // The label of a difference.
  /\.(?:test|exec)\(\s*[\w.?]*\bplace\)|\bplace\.(?:match|replace)\(/g,
  new RegExp(String.raw`\bswitch \([\w.?]*${MESSAGE}\)`, 'g'),
];

/** How the sources are written. */
export const SOURCE_RULES: readonly Rule[] = [
  {
    name: 'raft-core uses no clock, no random numbers and no promises',
    breaches: (files) => hits(sourcesIn(files, 'raft-core'), IMPURE),
    refuses: eachAt(
      'packages/raft-core/src/log.ts',
      'const now = Date.now();',
      'const ticks = Math.random();',
      'const now = performance.now();',
      'setTimeout(tick);',
      'queueMicrotask(tick);',
      'async function tick() {}',
      'Promise.resolve();',
      'process.nextTick(tick);',
      'console.log(term);',
    ),
  },
  {
    name: 'the client uses no JavaScript that is newer than its oldest Node.js',
    breaches: (files) =>
      hits(
        files.filter(({ path }) => path.startsWith(CLIENT)),
        TOO_RECENT,
      ),
    refuses: eachAt(
      `${CLIENT}watch.ts`,
      'const list = lists.getOrInsertComputed(key, create);',
      'await using stream = open();',
    ),
  },
  {
    name: `no source has over ${MAX_FILE_LINES} lines`,
    breaches: (files) => sourcesThat(files, ({ text }) => text.split('\n').length > MAX_FILE_LINES + 1),
    refuses: eachAt(SOURCE, '\n'.repeat(MAX_FILE_LINES + 1)),
  },
  {
    name: 'the sources have kebab-case names',
    breaches: (files) =>
      sourcesThat(files, ({ path }) => !/^[a-z0-9]+(-[a-z0-9]+)*\.\w+$/.test(basename(path))),
    refuses: [{ 'packages/kv-store/src/logStore.ts': '' }, { 'packages/kv-store/src/log/log_store.ts': '' }],
  },
  {
    name: 'the sources contain no tests',
    breaches: (files) => sourcesThat(files, ({ path }) => /\.(test|spec)\./.test(path)),
    refuses: [{ 'packages/kv-store/src/tree.test.ts': '' }],
  },
  {
    name: 'the sources contain no any',
    breaches: (files) => hits(sourcesIn(files), [/(?::|\bas|<|\|)\s*any\b/g]),
    refuses: eachAt(
      SOURCE,
      'let row: any;',
      'const row = found as any;',
      'let rows: Set<any>;',
      "const all = '/hosts/*'; let row: any; /** A row. */",
    ),
  },
  {
    name: 'the sources contain no suppressed check and no unfinished code',
    breaches: (files) => hits(sourcesIn(files), UNFINISHED, 'text'),
    refuses: eachAt(SOURCE, '// @ts-expect-error', '// TODO: sort', "throw new Error('Not implemented');"),
  },
  {
    name: 'the sources swallow no error',
    breaches: (files) => hits(sourcesIn(files), SWALLOWING),
    refuses: eachAt(
      SOURCE,
      'try { sync(); } catch {}',
      'try { sync(); } catch (error) { /* It is harmless. */ }',
      'sync().catch(() => undefined);',
      'sync().catch(async (error) => { return; });',
      'sync().then(() => close(file()), () => {});',
    ),
  },
  {
    name: 'the sources match no error by its message',
    breaches: (files) => sourcesThat(files, (file) => hits([file], MATCHING).length > 0),
    exceptions: [
      // They tidy a message for display, and decide nothing by it.
      'packages/cluster-api/src/api/routes/openraft-json.ts',
      'packages/cluster-api/src/config/flags.ts',
      'packages/cluster-api/src/process/recent-log.ts',
      'packages/cluster-api/src/tls/connect.ts',
      'packages/cluster-api/src/backup-streams/temporary-copy.ts',
      'integrations/console/src/state/wording.ts',
      'integrations/metadctl/src/desired-state/read-table.ts',
      'integrations/metadctl/src/framework/context-file.ts',
      // An old stored record has its cause only as text.
      'packages/kv-store/src/log/repair-record.ts',
    ],
    refuses: eachAt(
      SOURCE,
      "if (error.message.includes('locked')) return;",
      "if (failure?.message?.startsWith('do[')) return;",
      "const reason = error.message.replace(/^do: /, '');",
      "const reason = problem.message\n  .replaceAll('a', 'b');",
      "const [, reason] = message.split(': ');",
      'const position = POSITION.exec(error.message);',
      'if (/locked/.test(reasonOf(error))) return;',
      'if (String(error).match(LOCKED)) return;',
      "if (error.message === 'Not found') return;",
      'switch (error.message) {}',
      "if (reason?.includes('host bind')) return;",
      'const parts = NOT_ENROLLED.exec(request.reason);',
      "if (warning.startsWith('the mapping target')) return;",
      'const isSecret = SECRET.test(difference.place);',
    ),
  },
  {
    name: "a file of routes ties its JSON schemas to the client's types, or says why not",
    breaches: (files) => sourcesThat(files, ({ text }) => hasUntiedSchemas(text)),
    refuses: eachAt(
      'packages/metad-api/src/vm/disks/disk-routes.ts',
      "createRoute({ responses: documentResponses('The disk', z.object({ bytes })) });",
      'createRoute({ request: { body: jsonBody(DISK) } });',
    ),
  },
  {
    name: 'the sources exit only through exitNow, because process.exit can hang',
    breaches: (files) => hits(sourcesIn(files), [/\bprocess\.exit\b/g]),
    exceptions: ['packages/cluster-api/src/process/exit.ts: process.exit'],
    refuses: eachAt(SOURCE, 'process.exit(1);'),
  },
];

/** How the tests are written. */
export const TEST_RULES: readonly Rule[] = [
  {
    name: 'no test is retried',
    breaches: (files) => hits(testsIn(files), [/[{,]\s*retry\s*[:,}]/g]),
    refuses: [
      { [TEST]: "test('sorts', { retry: 2 }, sorts);" },
      { 'test/vitest.config.ts': 'export default { test: { pool, retry } };' },
    ],
  },
  {
    name: 'a test names the error that it expects',
    breaches: (files) =>
      hits(testsIn(files), [
        /(?<!\.not\s*)\.toThrow(?:Error)?\(\s*(?:Error|'')?\s*\)/g,
        /\.rejects\s*\.(?:toBeDefined\(|toBeTruthy\(|toBeInstanceOf\(Error)\)/g,
      ]),
    refuses: eachAt(
      TEST,
      'expect(open).toThrow();',
      'await expect(opening).rejects.toThrow();',
      'await expect(opening).rejects.toThrowError(Error);',
      "await expect(opening).rejects.toThrow('');",
      'await expect(opening).rejects.toBeDefined();',
      'await expect(opening).rejects.toBeInstanceOf(Error);',
    ),
  },
];

function hasUntiedSchemas(text: string): boolean {
  const hasJson = /\b(?:documentResponses|contentOf|jsonBody)\(|'application\/json':/.test(text);
  const isTied = /\bsatisfies (?:Wide)?(?:Shape|Schema)Of<|Not tied: /.test(text);
  return text.includes('createRoute(') && hasJson && !isTied;
}

function sourcesThat(files: readonly File[], isWrong: (file: File) => boolean): string[] {
  return sourcesIn(files)
    .filter(isWrong)
    .map(({ path }) => path);
}
