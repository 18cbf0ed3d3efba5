import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { writeDurably } from '../../../common/files/text-file.ts';
import { readUserText } from '../../../common/files/user-file.ts';
import { reasonOf } from '../../../common/process/reason.ts';
import { isHostName } from '../../../common/values/address.ts';
import { CommandError } from '../framework/command-error.ts';

const NODE = z.object({
  id: z.int().positive(),
  /** An IP address or a host name, without a port. */
  address: z.union([z.ipv6(), z.string().refine(isHostName)]),
});
export type RecordedNode = z.output<typeof NODE>;

/**
 * What `metadctl init` remembers beside the keys. Empty nodes can't tell a new cluster from one that has lost its disks,
 * so this record is what keeps `init` from founding a second one.
 */
const RECORD = z.object({
  nodes: z.array(NODE),
  /**
   * Written before the nodes are told to found the cluster: the ids of their data directories. The request may be repeated
   * only for exactly these. Empty if `metadctl found` has sent it.
   */
  founded_on: z.array(z.string()).optional(),
  /** The id of the cluster, once a node has reported it. */
  cluster: z.string().optional(),
});
export type ClusterRecord = z.output<typeof RECORD>;

const NAME = 'cluster.json';
const MAX_BYTES = 1024 * 1024;

/** Returns null if `init` has not used the directory. Throws a CommandError. */
export function readRecord(dir: string): ClusterRecord | null {
  const file = join(dir, NAME);
  if (!existsSync(file)) return null;
  try {
    return RECORD.parse(JSON.parse(readUserText(file, MAX_BYTES)));
  } catch (error) {
    const reason =
      error instanceof z.ZodError ? 'metadctl init has not written it like this' : reasonOf(error);
    throw new CommandError(`cannot use ${file}: ${reason}`);
  }
}

export function writeRecord(dir: string, record: ClusterRecord): void {
  const file = join(dir, NAME);
  try {
    writeDurably(file, `${JSON.stringify(record, null, 2)}\n`);
  } catch (error) {
    throw new CommandError(`cannot write ${file}: ${reasonOf(error)}`);
  }
}
