import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isHostName, readUserText, reasonOf } from '@metad/cluster-api/internal';
import { writeDurably } from '@metad/kv-store/internal';
import { z } from 'zod';
import { printable, shellWord } from '../../../operator-shared/src/text.ts';
import { CommandError, conflict, failingAs } from '../framework/command-error.ts';

export const ADDRESS = z.union([z.ipv6(), z.string().refine(isHostName)]);

const NODE = z.object({
  id: z.int().positive(),
  address: ADDRESS,
  /** False for a learner that was added by hand. */
  votes: z.literal(false).optional(),
});
export type RecordedNode = z.output<typeof NODE>;

/** An invited learner from `cluster add-learner`. */
const LEARNER = z.object({
  address: ADDRESS,
  reports: z.boolean(),
  tokens: z.boolean(),
  invitation: z.string().optional(),
  /** Its id, once it has joined. */
  id: z.int().positive().optional(),
});
export type RecordedLearner = z.output<typeof LEARNER>;

/**
 * What `init` and the `cluster` commands remember beside the keys. Empty nodes can't tell a new cluster from one that has
 * lost its disks, so this record is what keeps `init` from bootstrapping a second one.
 */
const RECORD = z.object({
  /** The members, or the initial voters of a new cluster. */
  nodes: z.array(NODE),
  /** The nodes that have left, or are about to be added. A machine at such an address keeps its id. */
  non_members: z.array(NODE).optional(),
  learners: z.array(LEARNER).optional(),
  /** The user of the last `--ssh`. */
  ssh: z.string().refine(isUserName).optional(),
  /** The metadata port of new nodes, from `--listen`. */
  listen: z.string().optional(),
  /**
   * Written before the nodes are told to bootstrap the cluster: the ids of their data directories. The request may be repeated
   * only for exactly these. Empty if `metadctl member bootstrap` has sent it.
   */
  founded_on: z.array(z.string()).optional(),
  /** The id of the cluster, once a node has reported it. */
  cluster: z.string().optional(),
  /** The machines whose old nodes a restore could not retire. */
  not_retired: z.array(ADDRESS).optional(),
  /** The last restore. `cluster` and `nodes` are those of its new cluster. */
  restore: z
    .object({
      source: z.string(),
      checksum: z.string(),
      /** The first version of the new cluster. The next restore begins above it. */
      version: z.int(),
      /** Missing once the restore has finished. */
      unfinished: z
        .object({
          old_nodes: z.array(NODE),
          /** This and the following are missing if release 0.7.0 has begun the restore. */
          backup: z
            .object({
              cluster: z.string().nullable(),
              version: z.int(),
              term: z.int().optional(),
              hasUncommitted: z.boolean().optional(),
            })
            .optional(),
          /** The risks that the operator has accepted. A later run asks only about others. */
          accepted: z.array(z.string()).optional(),
          /** The record from before this restore, for {@link recordBefore}. */
          before: z.unknown().optional(),
        })
        .optional(),
    })
    .optional(),
});
export type ClusterRecord = z.output<typeof RECORD>;

/** The record that `restore --abandon` goes back to. It may have an unfinished restore of its own. */
export function recordBefore({ restore }: ClusterRecord): ClusterRecord | undefined {
  return RECORD.safeParse(restore?.unfinished?.before).data;
}

/** ssh would read a leading hyphen as an option. */
export function isUserName(text: string): boolean {
  return /^\w[\w.@-]{0,63}$/.test(text);
}

/** Who has a certificate. */
export type Holder = RecordedNode | RecordedLearner;

export function isInvited(holder: Holder): holder is RecordedLearner {
  return 'reports' in holder;
}

export function votersOf({ nodes }: ClusterRecord): RecordedNode[] {
  return nodes.filter(({ votes }) => votes !== false);
}

export function refuseDuringRestore(record: ClusterRecord | null): void {
  if (record?.restore?.unfinished === undefined) return;
  const source = shellWord(printable(record.restore.source || 'BACKUP'));
  throw conflict(
    `a restore is not finished; run metadctl cluster restore ${source}. If a machine of the new cluster has failed, run that command with the addresses of the voters that you want to use now. To keep the old cluster instead, run metadctl cluster restore --abandon`,
  );
}

export const RECORD_FILE = 'cluster.json';
const MAX_BYTES = 1024 * 1024;

/** Returns null if `init` has not used the directory. Throws a CommandError. */
export function readRecord(dir: string): ClusterRecord | null {
  const file = join(dir, RECORD_FILE);
  if (!existsSync(file)) return null;
  try {
    return RECORD.parse(JSON.parse(readUserText(file, MAX_BYTES)));
  } catch (error) {
    const reason =
      error instanceof z.ZodError
        ? 'the file is not in the format that metadctl init writes'
        : reasonOf(error);
    throw new CommandError(`cannot use ${file}: ${reason}`);
  }
}

export function writeRecord(dir: string, record: ClusterRecord): void {
  const file = join(dir, RECORD_FILE);
  failingAs(`cannot write ${file}`, () => writeDurably(file, `${JSON.stringify(record, null, 2)}\n`));
}
