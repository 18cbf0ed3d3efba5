import { expect, onTestFinished, test } from 'vitest';
import { markHandled } from '../../src/files/worker.ts';

test('an error that is awaited later is no unhandled rejection', async () => {
  const unseen: unknown[] = [];
  const note = (error: unknown) => unseen.push(error);
  process.on('unhandledRejection', note);
  onTestFinished(() => void process.off('unhandledRejection', note));
  const error = new Error('broken');
  const promise = markHandled(Promise.reject(error));
  // Node reports unhandled rejections after the turn of the event loop.
  await new Promise((resolve) => setImmediate(resolve));
  await expect(promise).rejects.toBe(error);
  expect(unseen).toEqual([]);
});
