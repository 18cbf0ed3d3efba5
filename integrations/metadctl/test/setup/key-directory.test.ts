import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { KeyDirectory } from '../../src/setup/key-directory.ts';

const LEARNER = { address: '10.0.0.6', reports: false, tokens: false };

test('a learner gets a new key only after a CA rotation, and its old key identifies it until it has the new one', async () => {
  const keys = new KeyDirectory(mkdtempSync(join(tmpdir(), 'metad-keys-')));
  onTestFinished(() => rmSync(keys.path, { recursive: true }));
  const renew = async () => {
    await keys.certify(LEARNER, {});
    expect(keys.accepts(keys.pairOf(LEARNER))).toBe(true);
    return keys.pairOf(LEARNER);
  };
  await keys.makeSharedKeys();
  const old = await renew();
  expect((await renew()).key).toBe(old.key);

  for (const name of ['ca.crt', 'ca.key']) rmSync(join(keys.path, name));
  await keys.makeSharedKeys();
  await renew();
  // The command was interrupted between the key and the certificate.
  keys.write('learner-10.0.0.6.crt', old.certificate);
  const { key } = await renew();
  expect(key).not.toBe(old.key);
  const addresses = () => [old.key, key].map((one) => keys.addressOfLearner(one));
  expect(addresses()).toEqual([LEARNER.address, LEARNER.address]);
  keys.forgetReplacedKey(LEARNER);
  expect(addresses()).toEqual([undefined, LEARNER.address]);
});
