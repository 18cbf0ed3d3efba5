import { MetadError } from '@metad/metad-api/client';
import { Command } from 'commander';
import { expect, test } from 'vitest';
import { failureAdvice } from '../../src/framework/failure-advice.ts';

test('a write that got no response has an unknown outcome', () => {
  const lost = new MetadError('unknownOutcome', 'timed out', { mayHaveApplied: true });
  expect(failureAdvice(new Command('put').option('--dry_run'), lost, true)).toEqual([
    expect.stringContaining('The outcome is unknown'),
  ]);
});
