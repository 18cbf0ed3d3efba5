import { findCommand, getCommand, listCommand } from './data-read.ts';
import { deleteCommand, putCommand } from './data-write.ts';
import { editCommand } from './edit.ts';
import { leaseCommand } from './lease.ts';
import { lockCommand } from './lock.ts';
import { watchCommand } from './watch.ts';

export const DATA_COMMANDS = {
  get: getCommand,
  put: putCommand,
  delete: deleteCommand,
  edit: editCommand,
  list: listCommand,
  find: findCommand,
  watch: watchCommand,
  lock: lockCommand,
  lease: leaseCommand,
};
