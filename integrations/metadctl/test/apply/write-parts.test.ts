import { MetadError, type WriteResult } from '@metad/metad-api/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Part, Plan } from '../../src/apply/plan.ts';
import { writeParts } from '../../src/apply/write-parts.ts';
import type { ManageSession } from '../../src/framework/manage-command.ts';
import { partProgress } from '../../src/framework/progress.ts';

const SESSION = { signal: new AbortController().signal } as ManageSession;
const FAILED = new MetadError('preconditionFailed', 'a condition has failed', { status: 412 });

/** The parts are letters. `faults` has the error of each request that fails, once. */
function cluster(faults: Record<string, Error> = {}) {
  const sent: string[] = [];
  let version = 1;
  const send = (request: string) => async () => {
    sent.push(request);
    const fault = faults[request];
    delete faults[request];
    if (fault !== undefined) throw fault;
    return { version: ++version } as WriteResult;
  };
  const partOf = (name: string, at: number) =>
    ({
      differences: [],
      send: send(name),
      ...(at > 0 && { sendEarly: send(`early ${name}`) }),
    }) as unknown as Part;
  const planOf = (names: string): Plan => ({
    version,
    parts: [...names].map(partOf),
    warnings: [],
    spared: { hosts: new Set(), warnings: [], differing: 0 },
  });
  const write = (names: string, rest = '') => writeParts(planOf(names), async () => planOf(rest), SESSION);
  return { sent, write };
}

test('each part is sent once, before the one before it has its response', async () => {
  const { sent, write } = cluster();
  const writing = write('abc');
  expect(sent).toEqual(['a', 'early b']);
  expect(await writing).toEqual([{ version: 2 }, { version: 3 }, { version: 4 }]);
  expect(sent).toEqual(['a', 'early b', 'early c']);
});

test('a part that arrives too early is sent again, without a new plan', async () => {
  const { sent, write } = cluster({ 'early b': FAILED, 'early c': FAILED });
  expect(await write('abc')).toHaveLength(3);
  expect(sent).toEqual(['a', 'early b', 'early c', 'b', 'early c']);
});

test('a part that fails in its turn makes a new plan', async () => {
  const { sent, write } = cluster({ 'early b': FAILED, b: FAILED });
  expect(await write('ab', 'x')).toHaveLength(2);
  expect(sent).toEqual(['a', 'early b', 'b', 'x']);
});

test('a later part that got through is counted', async () => {
  expect(await cluster({ a: FAILED }).write('ab', 'x')).toHaveLength(2);
  await expect(cluster({ a: new Error('cut') }).write('abc')).rejects.toThrow(/^cut; 1 write succeeded/);
});

const lost = () => new MetadError('unknownOutcome', 'timed out', { mayHaveApplied: true });
const refused = (status: number, mayHaveApplied = false) =>
  new MetadError('invalid', 'refused', { status, mayHaveApplied });

test.for([
  ['a lost response', { a: lost(), 'early b': lost() }, 'timed out; the outcome is unknown'],
  [
    'a refusal after a lost response',
    { a: refused(409, true), 'early b': FAILED },
    'refused; the outcome is unknown',
  ],
  [
    'a refusal beside a lost response',
    { a: refused(400), 'early b': lost() },
    'refused; the outcome is unknown',
  ],
  [
    'a lost response after a success',
    { 'early b': lost() },
    'may have been applied; at least 1 write succeeded',
  ],
  ['a refusal', { a: refused(400), 'early b': FAILED }, 'refused; nothing was written'],
] as const)('the error says what is known after %s', async ([, faults, text]) => {
  await expect(cluster({ ...faults }).write('ab')).rejects.toThrow(text);
});

test('a log gets a line of progress every ten seconds', () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => void vi.restoreAllMocks());
  const show = partProgress('writing');
  for (let done = 0; done < 7; done += 1) {
    now.mockReturnValue(done * 4000);
    show(done, 7);
  }
  expect(write.mock.calls.flat()).toEqual([
    'metadctl: writing part 4 of 7, about 16 s left\n',
    'metadctl: writing part 7 of 7, about 4 s left\n',
  ]);
});
