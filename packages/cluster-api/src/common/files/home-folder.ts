import { homedir } from 'node:os';

/** A container's user may have neither `HOME` nor an entry in /etc/passwd. It then gets Debian's name for no home. */
export function homeFolder(): string {
  try {
    return homedir();
  } catch {
    return '/nonexistent';
  }
}
