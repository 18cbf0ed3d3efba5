import { nodeId, ZERO_LOG_ID } from '@metad/raft-core';
import { type DialOutcome, dial } from '../../packages/cluster-api/src/peers/dial.ts';
import { dialHeaders } from '../../packages/cluster-api/src/peers/handshake/handshake.ts';
import { SUPPORTED_PROTOCOLS } from '../../packages/cluster-api/src/peers/wire/protocol.ts';
import type { WaysToConnect } from '../../packages/cluster-api/src/tls/connect.ts';

/** Opens a link to node 1 as a new node 9 would. */
export function dialAsStranger(options: {
  readonly addr: string;
  readonly token: string | null;
  readonly ways: WaysToConnect;
}): Promise<DialOutcome> {
  const self = {
    node: nodeId(9),
    instance: 'instance-9',
    run: 'run-9',
    cluster: null,
    membership: ZERO_LOG_ID,
    levels: { known: 10, allowed: 10 },
  };
  const purpose = {
    type: 'link',
    node: nodeId(1),
    record: { addr: options.addr },
    membership: ZERO_LOG_ID,
  } as const;
  const headers = dialHeaders(self, purpose, SUPPORTED_PROTOCOLS);
  return new Promise((resolve) => {
    dial({ ...options, headers, protocols: SUPPORTED_PROTOCOLS, timeoutMs: 30_000 }, resolve);
  });
}
