import { version } from '../commands/version.ts';
import { closing } from '../files/closing.ts';
import { StateDatabase } from '../state/state-database.ts';

/**
 * Whether the state or backup `file` has the write that created version `at` of `other`. If not, it is older, or their
 * histories have diverged. Returns null if a history does not reach back that far. Throws a StoreError.
 */
export function hasWriteOf(file: string, other: string, at: number): boolean | null {
  if (at === 0) return true;
  const [mine, theirs] = [file, other].map((one) => {
    using state = closing(StateDatabase.open(one));
    return state.read((view) => {
      if (view.version() < at) return 'missing';
      const [write] = view.history({ before: version(at), limit: 1 });
      return write && `${write.version} ${write.time} ${write.author}`;
    });
  });
  return mine !== 'missing' && (mine && theirs ? mine === theirs : null);
}
