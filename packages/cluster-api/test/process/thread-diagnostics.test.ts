import { expect, onTestFinished, test } from 'vitest';
import { diagnoseThread } from '../../src/process/thread-diagnostics.ts';

test('a profile does not contain the patterns of regular expressions', async () => {
  const found: boolean[] = [];
  const timer = setInterval(() => found.push(/(a|b)*swordfish/.test('ab'.repeat(1000))), 1);
  onTestFinished(() => clearInterval(timer));
  let text = '';
  while (!text.includes('"RegExp')) text = JSON.stringify(await diagnoseThread(100));
  expect(text).not.toContain('swordfish');
});
