import { expect, onTestFinished, test } from 'vitest';
import { createMetadApps, DEFAULT_METAD_SETTINGS } from '../src/index.ts';
import { InProcessReplica } from './support/in-process-replica.ts';
import { listening } from './support/listening.ts';

test('uses a guard that is a method of a class', async () => {
  class Dependencies {
    replica = new InProcessReplica();
    settings = DEFAULT_METAD_SETTINGS;
    guard() {
      return { reason: 'forbidden', message: 'closed' } as const;
    }
  }
  const dependencies = new Dependencies();
  const apps = createMetadApps(dependencies);
  onTestFinished(() => {
    apps.stop();
    dependencies.replica.close();
  });
  const { port } = await listening(apps.manage.listener);
  expect((await fetch(`http://127.0.0.1:${port}/v1/data`)).status).toBe(403);
});

test('refuses a token in a setting that does not exist', () => {
  const replica = new InProcessReplica();
  onTestFinished(() => replica.close());
  const settings = { ...DEFAULT_METAD_SETTINGS, manageToken: 'secret' };
  expect(() => createMetadApps({ replica, settings })).toThrow('manageTokens');
});
