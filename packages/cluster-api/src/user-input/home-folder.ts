import { homedir } from 'node:os';
import { unlessFailed } from '../process/unless-failed.ts';

/**
 * Returns the user's home directory. A container's user may have neither `HOME` nor an entry in /etc/passwd. The result
 * is then `/nonexistent`, as on Debian.
 */
export function homeFolder(): string {
  return unlessFailed(homedir) ?? '/nonexistent';
}
