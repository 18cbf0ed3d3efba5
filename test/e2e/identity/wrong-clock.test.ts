import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { LocalIssuer } from './local-issuer.ts';

// The cluster's time is wrong for a while. The nodes run in this process, and time is virtual.

const DAY = 86_400;

async function open(): Promise<LocalIssuer> {
  const issuer = await LocalIssuer.open([1, 2]);
  issuer.port.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
  return issuer;
}

/** Sets the cluster's time forward or back, and lets the nodes do what is due. */
async function jump(issuer: LocalIssuer, days: number): Promise<void> {
  issuer.port.replica.now += days * DAY * 1000;
  await issuer.checkKeys();
  await issuer.checkKeys();
}

test('a key that was made years ahead goes on signing, for one rotation', async () => {
  const issuer = await open();
  await jump(issuer, 3650);
  const kid = (await issuer.claims())?.kid;
  await jump(issuer, -3650);
  expect(await issuer.claims()).toMatchObject({ kid });
  await issuer.pass(29.5 * DAY);
  expect((await issuer.keys()).map(({ state }) => state)).toEqual(['signing', 'next', 'signing', 'next']);
  await issuer.pass(DAY);
  expect((await issuer.keys()).map(({ id }) => id)).toEqual([
    expect.not.stringMatching(`${kid}`),
    expect.anything(),
  ]);
});

test.for([0, 120])('a rotation that began %i s before the correction ends in time', async (seconds) => {
  const issuer = await open();
  await jump(issuer, 5);
  const early = await issuer.token();
  await issuer.port.write('POST', '/v1/identity/rotate', { after: 60 });
  await issuer.checkKeys();
  await issuer.pass(seconds);
  await jump(issuer, -5);
  expect(await issuer.claims()).not.toBeNull();
  await issuer.pass(60 + 300 + 61);
  expect((await issuer.keys()).map(({ state }) => state)).toEqual(['signing', 'signing']);
  expect(await issuer.claims(early)).toBeNull();
});

test.for([1, 3650])('clocks that were %i days behind leave the keys and their tokens valid', async (days) => {
  const issuer = await open();
  const token = await issuer.token();
  const ids = (await issuer.keys()).map(({ id }) => id);
  await jump(issuer, -days);
  await jump(issuer, days);
  expect((await issuer.keys()).map(({ id }) => id)).toEqual(ids);
  expect([await issuer.claims(token), await issuer.claims()]).not.toContain(null);
});

test('a rotation while the clocks are behind is not taken back', async () => {
  const issuer = await open();
  const kid = String((await issuer.claims())?.kid);
  await jump(issuer, -3650);
  await issuer.port.write('POST', '/v1/identity/rotate', { after: 0 });
  await jump(issuer, 3650);
  expect(await issuer.claims()).toMatchObject({ kid: expect.not.stringContaining(kid) });
});

test('a rotation between the correction and the new dates leads to new keys', async () => {
  const issuer = await open();
  await jump(issuer, 40);
  issuer.port.replica.now -= 40 * DAY * 1000;
  await issuer.port.write('POST', '/v1/identity/rotate', { after: 0 });
  await jump(issuer, 0);
  expect((await issuer.keys()).map(({ state }) => state)).toEqual([
    'retired',
    'signing',
    'retired',
    'signing',
  ]);
});
