import { expect, test } from 'vitest';
import { changedPaths } from '../../src/client/index.ts';
import { clientOf, StubNode } from '../support/client-stub.ts';

/** Watches a node that responds with these envelope fields in turn. `bases` has the base of each request. */
async function watchOf(...responses: string[]) {
  const bases: (string | null)[] = [];
  const node = await StubNode.start(({ target }, response) => {
    const version = bases.push(new URL(target, 'http://node').searchParams.get('base'));
    const headers = {
      'x-metad-version': version,
      'x-metad-envelope': 'true',
      'content-type': 'application/json',
    };
    response
      .writeHead(200, headers)
      .end(`{"version":${version},"cursor":"c${version}",${responses[version - 1]}}`);
  });
  const watch = clientOf([node.url]).watch('/self');
  return { bases, next: async () => Object((await watch.next()).value).value };
}

test('a watch applies patches, and yields frozen values that share their unchanged branches', async () => {
  const { bases, next } = await watchOf(
    '"value":{"b":{"x":"1","y":"2"},"c":"3","keep":{"k":"4"}}',
    '"base":"c1","patch":{"b":{"x":"1","toString":null}}',
    '"base":"c2","patch":{"b":{"x":null},"c":{"d":"5"},"__proto__":{"p":"6"},"a":"7"}',
  );
  const first = await next();
  const second = await next();
  expect(JSON.stringify(second)).toBe(
    '{"__proto__":{"p":"6"},"a":"7","b":{"y":"2"},"c":{"d":"5"},"keep":{"k":"4"}}',
  );
  expect(first.b).toEqual({ x: '1', y: '2' });
  expect(changedPaths(first, second)).toEqual(['/__proto__', '/a', '/b/x', '/c']);
  expect(second.keep).toBe(first.keep);
  for (const branch of [first, first.keep, second, second.b, second.c])
    expect(Object.isFrozen(branch)).toBe(true);
  expect(Object.getPrototypeOf(second)).toBe(Object.prototype);
  expect(bases).toEqual([null, 'c1', 'c2']);
});

test.for(['"base":"other","patch":{"a":"2"}', '"base":"c1","patch":{"a":2}', '"base":"c1","patch":"2"'])(
  'after %s, a watch fetches the whole value',
  async (fields) => {
    const { bases, next } = await watchOf('"value":{"a":"1"}', fields, '"value":{"a":"3"}');
    expect([await next(), await next()]).toEqual([{ a: '1' }, { a: '3' }]);
    expect(bases).toEqual([null, 'c1', null]);
  },
);

test('changedPaths lists the root unless both values are trees', () => {
  expect([changedPaths(undefined, {}), changedPaths('a', 'b'), changedPaths('a', 'a')]).toEqual([
    ['/'],
    ['/'],
    [],
  ]);
});
