import { expect, test } from 'vitest';
import { type ContentCommand, writeOf } from '../../../src/commands/command.ts';
import { MAX_FEATURE_LEVEL } from '../../../src/commands/feature-level.ts';
import type { PutHost } from '../../../src/vm/commands/registry.ts';
import { applyCommands, openBoth } from '../../support/fixtures.ts';

const host = (name: string, parts: Partial<PutHost> = {}): PutHost => ({
  ...{ type: 'putHost', name, creates: true, takesOver: false, addresses: ['10.0.0.1'] },
  ...parts,
});
const UNMAP: ContentCommand = { type: 'delete', tree: 'mapping', paths: ['/10.0.0.1'] };

function openState() {
  const { state, reader } = openBoth();
  applyCommands(state, { type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL });
  return { state, reader };
}

test('the first row of a kind is found by the next write, also after a preview has removed it', () => {
  const { state } = openState();
  const identity = { audiences: ['vault'], claims: [] };
  applyCommands(state, host('other', { addresses: ['10.0.0.2'] }));
  applyCommands(state, { ...writeOf([host('web', { identity })]), isByAdmin: true });
  const removal = state.previewHere({ ...writeOf([{ type: 'deleteHost', name: 'web' }]), isByAdmin: true });
  expect(removal.result.type).toBe('applied');
  const rules: ContentCommand = { type: 'setRules', rules: [['10.0.0.1', []]] };
  expect(applyCommands(state, rules, UNMAP, host('db')).results).toMatchObject([
    { conflict: { cause: 'needsAdmin' } },
    { conflict: { cause: 'needsAdmin' } },
    { conflict: { cause: 'taken' } },
  ]);
});

test('the first boot file and the first session mode are removed with their host', () => {
  const { state, reader } = openState();
  const rows = () =>
    reader.read((view) => [view.registry().files('web').length, view.registry().session('web')]);
  applyCommands(
    state,
    host('web', { files: [] }),
    host('web', { files: [['user-data', 'AA==']], session: 'required' }),
  );
  expect(rows()).toEqual([1, 'required']);
  applyCommands(state, { type: 'deleteHost', name: 'web' });
  expect(rows()).toEqual([0, undefined]);
});
