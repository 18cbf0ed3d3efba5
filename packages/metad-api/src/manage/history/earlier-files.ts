import { hash } from 'node:crypto';
import { type Version, version as versionOf } from '@metad/kv-store';
import { LOOK_LEAVES, StepMeter, type Steps } from '../../steps.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import { charactersIn } from './changes.ts';

/** The content of a boot file that has this hash: the present one, or one that the history has kept and nobody has erased. */
export function* findFile(
  feed: Pick<ChangeFeed, 'read'>,
  { host, name, sha256 }: Readonly<Record<'host' | 'name' | 'sha256', string>>,
): Steps<{ readonly bytes: Buffer | undefined }> {
  const present = feed.read((view) => view.registry().file(host, name));
  if (present !== undefined && hash('sha256', present) === sha256) return { bytes: present };
  const meter = new StepMeter();
  for (let before: Version | null = null; ; ) {
    const page: { before: Version | null; limit: number } = { before, limit: 1 };
    const [entry] = feed.read((view) => view.history(page));
    if (entry === undefined) return { bytes: undefined };
    let characters = 0;
    for (const change of entry.changes ?? []) {
      characters += charactersIn(change);
      if (change.kind !== 'file' || change.path !== `${host}/${name}` || change.before === null) continue;
      const bytes = Buffer.from(change.before, 'base64');
      if (!change.isErased && hash('sha256', bytes) === sha256) return { bytes };
    }
    if (meter.isFullWith(LOOK_LEAVES + (entry.changes?.length ?? 0), characters)) yield;
    before = versionOf(entry.version - 1);
  }
}
