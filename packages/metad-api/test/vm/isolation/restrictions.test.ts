import { type Grant, narrowest } from '@metad/kv-store/internal/portable';
import type { SessionMode as StoredMode } from '@metad/kv-store/internal/vm';
import type { BOOT_FILES } from '@metad/kv-store/internal/vm/host-model';
import * as fc from 'fast-check';
import { expect, expectTypeOf, test } from 'vitest';
import type { BootFile, Grant as ClientGrant, SessionMode } from '../../../src/client/index.ts';
import { accessOf } from '../../../src/vm/isolation/grant-paths.ts';
import { findLostRestriction } from '../../../src/vm/isolation/restrictions.ts';
import { ManagePort } from '../../support/manage-port.ts';

test('the client, which loads no other code, has the types of the model', () => {
  expectTypeOf<BootFile>().toEqualTypeOf<(typeof BOOT_FILES)[number]>();
  expectTypeOf<SessionMode>().toEqualTypeOf<StoredMode>();
  expectTypeOf<ClientGrant['rules']>().toEqualTypeOf<Grant['rules']>();
});

const pathOf = (...names: string[]) =>
  fc.array(fc.constantFrom(...names), { maxLength: 3 }).map((segments) => `/${segments.join('/')}`);
const rules = fc.array(fc.record({ path: pathOf('a', 'b', '*'), mode: fc.constantFrom(0, 1) }), {
  maxLength: 4,
});
const grant: fc.Arbitrary<Grant> = fc.record({
  mapping: fc.uniqueArray(fc.tuple(fc.constantFrom('/x', '/x/y', '/z'), pathOf('a', 'b', '*')), {
    selector: ([key]) => key,
  }),
  rules: fc.option(rules, { freq: 3 }),
});
const NAMES = ['a', 'b', 'c', '*'];
const below = (paths: string[]) => paths.flatMap((path) => NAMES.map((name) => `${path}/${name}`));
const LEAVES = [below(['']), below(below([''])), below(below(below([''])))]
  .flat()
  .flatMap((path) => [path, `${path}/leaf`]);

function readable(one: Grant): string[] {
  const access = accessOf(one);
  return LEAVES.filter((leaf) => access.allows(leaf));
}

test('the narrowest grant shows nothing that one of the grants hides', async () => {
  const property = fc.property(fc.array(grant, { minLength: 1, maxLength: 3 }), (grants) => {
    for (const one of grants)
      expect(readable(one)).toEqual(expect.arrayContaining(readable(narrowest(grants))));
  });
  await fc.assert(property, { numRuns: 1000 });
});

test('the removal of a forbidding rule is reported exactly if something becomes readable', async () => {
  const property = fc.property(rules, pathOf('a', 'b', '*'), (list, path) => {
    const after = { mapping: [], rules: list.filter((rule) => rule.path !== path) };
    const before = { mapping: [], rules: [...after.rules, { path, mode: 0 } as const] };
    expect(findLostRestriction(before, after)).toBe(
      readable(after).length > readable(before).length ? path : null,
    );
  });
  await fc.assert(property, { numRuns: 1000 });
});

test('the grant of a next address is checked like a mapping, and needs admin for a host with an identity', async () => {
  const port = ManagePort.open();
  await port.must('PUT /v1/hosts/a', {
    addresses: [],
    networks: ['red'],
    identity: { audiences: ['vault'] },
  });
  const next = { red: { mapping: { key: '/a' }, rules: null } };
  expect(await port.refusal('PATCH /v1/hosts/a', { next: { red: { mapping: 1, rules: null } } })).toContain(
    '"mapping"',
  );
  expect(await port.refusal('PATCH /v1/hosts/a', { next: { red: { mapping: {} } } })).toContain('rules');
  expect(await (await port.withScopes({ rules: true })).status('PATCH /v1/hosts/a', { next })).toBe(403);
  expect(JSON.parse((await port.must('PATCH /v1/hosts/a', { next })).text).next).toEqual(next);
});
