import { beforeAll, describe, expect, test } from 'vitest';
import { isLong, SEED } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';
import { FILE_SYSTEMS, type FileSystem, whyNoPowerLoss } from '../causes/power-loss.ts';
import { compareDigests } from '../load/agreement.ts';
import { backup, erase, membershipChange, snapshot, snapshotTransfer, writes } from './activities.ts';
import { type Cut, PowerRounds, SCOPES } from './rounds.ts';

const SHORT_RUN: readonly Cut[] = [
  { scope: 'all nodes', during: writes, syncDelayMs: 100 },
  { scope: 'a follower', during: snapshot },
  { scope: 'the leader', during: membershipChange },
  { scope: 'all nodes', during: erase },
  { scope: 'a follower', during: backup },
];

const FULL_RUN: readonly Cut[] = [
  ...SCOPES.flatMap((scope) => [
    ...[writes, snapshot, membershipChange, erase, backup].map((during) => ({ scope, during })),
    { scope, during: writes, syncDelayMs: 300 },
  ]),
  { scope: 'a follower', during: snapshotTransfer },
  { scope: 'all nodes', during: snapshotTransfer },
];

const SINGLE_NODE_RUN = [writes, snapshot, erase, backup].map(
  (during): Cut => ({ scope: 'all nodes', during }),
);

let clusters = 0;

function describeCuts(fileSystems: readonly FileSystem[], cuts: readonly Cut[]): void {
  describe(`voters on ${fileSystems.join(', ')}`, () => {
    clusters += 1;
    const rounds = new PowerRounds(SEED * 10 + clusters);
    beforeAll(() => rounds.form(fileSystems));
    for (const cut of cuts) {
      const name = `${cut.scope} during ${cut.during.name}${cut.syncDelayMs ? ' with a slow disk' : ''}`;
      test(`lose nothing in a cut of ${name}`, () => rounds.run(cut));
    }
    test('end with equal states', () => compareDigests(rounds.cluster));
  });
}

describe('power loss', skipFor(whyNoPowerLoss()), () => {
  if (!isLong) describeCuts(['ext4', 'xfs', 'ext4'], SHORT_RUN);

  for (const fileSystem of FILE_SYSTEMS) {
    if (isLong) {
      describeCuts([fileSystem, fileSystem, fileSystem], FULL_RUN);
      describeCuts([fileSystem], SINGLE_NODE_RUN);
    }

    describe(`the control without fsync on ${fileSystem}`, () => {
      const rounds = new PowerRounds(SEED);
      test('loses acknowledged writes', async () => {
        await rounds.form([fileSystem], { disablesFsync: true });
        const round = rounds.run({ scope: 'all nodes', during: writes, tearsWrites: false });
        await expect(round).rejects.toThrow('was acknowledged, but is undefined');
      });
    });
  }
});
