import { type GatewayStream, QUERY_HEADER } from '@metad/metad-api/internal';
import { countAccepted } from './listener.ts';
import { runStreamInScope } from './request-scope.ts';

/** With empty caches, this many requests take about a tenth of a second. */
const MAX_PER_TURN = 128;

/**
 * Passes guest requests to `handler` in order, but limits their number in each turn of the event loop. When another
 * node fails, its gateways move thousands of long polls at once. Handling them in one turn would block this node's
 * heartbeats and read barriers for seconds, and the gateways would then fail over from this node too.
 *
 * Node.js accepts only one connection per port in each turn. If every turn were full, the connections of gateways and
 * other clients would time out in the kernel's queue, and so would their retries. Therefore, while `countConnections`
 * keeps rising, a full turn is followed by turns without guest requests. That pause ends once it has lasted as long as
 * the full turn did, so that a flood of connections cannot starve the guests.
 */
export function inTurns(
  handler: (request: GatewayStream) => void,
  countConnections: () => number = countAccepted,
): (request: GatewayStream) => void {
  const queue: GatewayStream[] = [];
  let handled = 0;
  let seenConnections = 0;
  const handle = (request: GatewayStream): void => {
    if (handled === 0) setImmediate(finishTurn, performance.now());
    handled += 1;
    runStreamInScope(handler, request);
  };
  const finishTurn = (begunAt: number): void => {
    const now = performance.now();
    pauseForConnections(now + (now - begunAt));
  };
  const pauseForConnections = (deadline: number): void => {
    const hasNewConnection = countConnections() > seenConnections;
    seenConnections = countConnections();
    if (hasNewConnection && queue.length > 0 && performance.now() < deadline)
      setImmediate(pauseForConnections, deadline);
    else nextTurn();
  };
  const nextTurn = (): void => {
    handled = 0;
    while (handled < MAX_PER_TURN && queue.length > 0)
      for (const request of queue.splice(0, MAX_PER_TURN - handled))
        if (!request.stream.destroyed) handle(request);
  };
  return (request) => {
    if (request.headers[QUERY_HEADER] !== undefined) runStreamInScope(handler, request);
    else if (handled < MAX_PER_TURN) handle(request);
    else queue.push(request);
  };
}
