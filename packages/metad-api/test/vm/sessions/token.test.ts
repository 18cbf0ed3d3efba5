import { expect, test } from 'vitest';
import { isValidToken, keyOf, makeToken, newKey } from '../../../src/vm/sessions/token.ts';

const KEY = keyOf(newKey());
const CLIENT = '10.1.0.1';
const NOW = Date.parse('2026-12-20T00:00:00Z');
const TOKEN = makeToken(KEY, { client: CLIENT, expiresAt: NOW + 1000 });

test('a token is valid for its client until it expires', () => {
  expect(isValidToken(TOKEN, KEY, { client: CLIENT, now: NOW + 999 })).toBe(true);
  expect(isValidToken(TOKEN, KEY, { client: CLIENT, now: NOW + 1000 })).toBe(false);
  expect(isValidToken(TOKEN, KEY, { client: '10.1.0.10', now: NOW })).toBe(false);
});

test('a token of another key is invalid', () => {
  expect(isValidToken(TOKEN, keyOf(newKey()), { client: CLIENT, now: NOW })).toBe(false);
});

test('a token can not be prolonged', () => {
  const later = makeToken(keyOf(newKey()), { client: CLIENT, expiresAt: NOW + 9_000_000 });
  const forged = later.slice(0, 8) + TOKEN.slice(8);
  expect(isValidToken(forged, KEY, { client: CLIENT, now: NOW })).toBe(false);
});

test('a malformed token is invalid', () => {
  const changed = TOKEN.replace(/.$/, (last) => (last === 'A' ? 'Q' : 'A'));
  const texts = ['', 'x', changed, `${TOKEN}=`, TOKEN.slice(1), '!'.repeat(TOKEN.length), 'é'.repeat(51)];
  for (const text of texts) expect(isValidToken(text, KEY, { client: CLIENT, now: NOW }), text).toBe(false);
});
