import { readFileSync } from 'node:fs';

// The programs that metadctl sends to machines. They need only Debian and a package of metad. A variable in capitals is
// a value from `Machine.run`. bundle.mjs replaces this module by the texts.

/** Without its comments, which would only fill the log of sudo. */
function read(name: string): string {
  return readFileSync(new URL(name, import.meta.url), 'utf8').replace(/^ *(#.*)?\n/gm, '');
}

export const SCRIPTS = {
  findPackage: read('find-package.sh'),
  lock: read('lock.sh'),
  package: read('package.sh'),
  readNode: read('read-node.ts'),
  retire: read('retire.sh'),
  setAside: read('set-aside.sh'),
  stageBackup: read('stage-backup.sh'),
  survey: read('survey.sh'),
  swapSchedule: read('swap-schedule.sh'),
  takeBack: read('take-back.sh'),
  takeOver: read('take-over.sh'),
  trySchedule: read('try-schedule.sh'),
  writeFile: read('write-file.sh'),
};
