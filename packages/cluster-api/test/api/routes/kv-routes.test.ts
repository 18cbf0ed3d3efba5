import { describe, expect, test } from 'vitest';
import { parseKvKey } from '../../../src/api/routes/kv-routes.ts';

const limits = { maxPathBytes: 20, maxPathDepth: 3 };

describe('a key', () => {
  test.each([
    ['nodes/1/ip', '/nodes/1/ip'],
    ['/nodes/1/ip', '/nodes/1/ip'],
    ['a b', '/a b'],
    ['ключ', '/ключ'],
    ['...', '/...'],
  ])('%j is the path %j', (key, path) => {
    expect(parseKvKey(key, limits)).toEqual({ type: 'ok', value: path });
  });

  test.each([
    ['', 'empty'],
    ['/', 'empty'],
    ['a//b', 'empty segment'],
    ['a/', 'empty segment'],
    ['//a', 'empty segment'],
    ['a/../b', 'dot segment'],
    ['.', 'dot segment'],
    ['a/b/c/d', 'deeper than 3'],
    ['x'.repeat(20), 'longer than 20 bytes'],
    ['\ud800', 'well-formed'],
  ])('%j is refused: %s', (key, reason) => {
    expect(parseKvKey(key, limits)).toMatchObject({
      type: 'problem',
      problem: { reason: 'badRequest', message: expect.stringContaining(reason) },
    });
  });
});
