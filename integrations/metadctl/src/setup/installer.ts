import type { RecordedNode } from '../access/cluster-record.ts';
import type { NodeFile } from './node-file.ts';

/**
 * Installs nodes, either on remote machines over SSH or on this machine. Each step can be repeated, and throws a
 * CommandError if it fails.
 */
export interface Installer {
  /** Makes sure that the machines can be reached, and have the package. */
  prepare(addresses: readonly string[]): Promise<void>;
  /** Fails if `install` would refuse the machine. Changes nothing. */
  check(node: RecordedNode, file: NodeFile): Promise<void>;
  /** Installs the file, and returns when the node listens. */
  install(node: RecordedNode, file: NodeFile): Promise<void>;
}
