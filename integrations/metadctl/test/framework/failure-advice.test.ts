import { MetadError } from '@metad/metad-api/client';
import { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { failureAdvice } from '../../src/framework/failure-advice.ts';

test('a write that got no response has an unknown outcome', () => {
  const lost = new MetadError('unknownOutcome', 'timed out', { mayHaveApplied: true });
  expect(failureAdvice(new Command('put').option('--dry_run'), lost, true)).toEqual([
    expect.stringContaining('The outcome is unknown'),
  ]);
});

test('lock says that its command has not run, although the acquisition may have been applied', () => {
  const lost = new MetadError('unknownOutcome', 'timed out', { mayHaveApplied: true });
  expect(failureAdvice(new Command('lock'), lost, true)).toEqual([
    expect.stringContaining('The command was not started'),
  ]);
});

test('a missing scope for the lease of the enclosing lock is explained', () => {
  vi.stubEnv('METAD_LEASE_ID', '17/red/lock');
  onTestFinished(() => void vi.unstubAllEnvs());
  const error = new MetadError('forbidden', 'a scope is missing', { status: 403 });
  const adviceFor = (name: string, hasSentWrite: boolean) =>
    failureAdvice(new Command(name), error, hasSentWrite);
  expect(adviceFor('put', true)).toEqual([expect.stringContaining('unset METAD_LEASE_ID')]);
  expect([adviceFor('get', false), adviceFor('lock', true)]).toEqual([[], []]);
});
