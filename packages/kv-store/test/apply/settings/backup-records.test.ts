import { expect, test } from 'vitest';
import { readBackupPlaces } from '../../../src/apply/settings/backup-records.ts';
import { BACKUP_SETTING, type BackupCommand, MAX_BACKUP_PLACES } from '../../../src/commands/admin.ts';
import { writeOf } from '../../../src/commands/command.ts';
import { applyCommands, openBoth } from '../../support/fixtures.ts';

function open() {
  const { state, reader } = openBoth();
  applyCommands(state, { type: 'setFeatureLevel', level: 6 });
  let time = 0;
  const apply = (command: BackupCommand) => applyCommands(state, { ...writeOf([command]), time: ++time });
  return {
    state,
    apply,
    record: (place: string, value: string, isScheduled = true) =>
      apply({ type: 'recordBackupPlace', place, value, isScheduled }),
    retire: (place: string) => apply({ type: 'retireBackupPlace', place }),
    places: () => reader.read(readBackupPlaces),
    last: () => JSON.parse(reader.read((view) => view.setting(BACKUP_SETTING)) ?? '{}').value,
  };
}

test('each place has its record, the last backup follows them, and no version is made', () => {
  const { state, apply, record, places, last } = open();
  record('b', 'b1');
  record('a', 'a1');
  record('b', 'b2');
  expect(last()).toBe('b2');
  apply({ type: 'recordBackup', value: 'without a place' });
  expect([places(), last(), state.version]).toEqual([
    [
      { name: 'a', time: 2, value: 'a1', isWatched: true },
      { name: 'b', time: 3, value: 'b2', isWatched: true },
    ],
    'without a place',
    0,
  ]);
});

test('an unscheduled place is watched from its second backup on, and a repeated request is not that', () => {
  const { record, places } = open();
  const watched = ['first', 'first', 'second', 'second'].map((value) => {
    record('a', value, false);
    return places()[0]?.isWatched;
  });
  expect(watched).toEqual([false, false, true, true]);
});

test('a retired place hands the last backup to the newest other place', () => {
  const { apply, record, retire, places, last } = open();
  for (const place of ['d', 'c', 'b', 'a']) record(place, `${place}1`);
  const lasts = ['unknown', 'b', 'a', 'c', 'd'].map((place) => {
    retire(place);
    return last();
  });
  expect([lasts, places()]).toEqual([['a1', 'a1', 'c1', 'd1', undefined], []]);
  record('a', 'a2');
  apply({ type: 'recordBackup', value: 'without a place' });
  retire('a');
  expect(last()).toBe('without a place');
});

test('at the limit, the oldest unwatched place gives way, and a watched one never', () => {
  const { record, places, last } = open();
  for (let i = 2; i < MAX_BACKUP_PLACES; i += 1) record(`job ${i}`, 'v');
  for (const place of ['older', 'newer']) record(place, 'v', false);
  const others = () => places().flatMap(({ name }) => (name.startsWith('job') ? [] : [name]));
  record('x', 'x1');
  expect(others()).toEqual(['newer', 'x']);
  record('y', 'y1');
  record('z', 'z1');
  expect([others(), last(), places().length]).toEqual([['x', 'y'], 'y1', MAX_BACKUP_PLACES]);
  record('x', 'x2');
  expect(last()).toBe('x2');
});
