import type { RecordedNode } from '../setup/cluster-record.ts';
import type { NodeFile } from './node-file.ts';

/** Makes machines nodes: others over SSH, or this one. Each step can be repeated, and throws a CommandError. */
export interface Installer {
  /** Makes sure that the machines can be reached, and have the package. */
  prepare(addresses: readonly string[]): Promise<void>;
  /** Fails if `install` would refuse the machine. Changes nothing. */
  check(node: RecordedNode, file: NodeFile): Promise<void>;
  /** Installs the file, and returns when the node listens. */
  install(node: RecordedNode, file: NodeFile): Promise<void>;
}
