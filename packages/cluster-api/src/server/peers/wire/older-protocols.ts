import { FIRST_PROTOCOL, frameForFirstProtocol } from './first-protocol.ts';
import type { PeerFrame } from './frame.ts';
import { CONDITIONS_PROTOCOL, ORDERED_CHANGES_PROTOCOL } from './protocol.ts';

/** Returns a frame as a peer with this protocol version can read it, or null if it has no meaning there. */
export function frameForProtocol(frame: PeerFrame, protocol: number): PeerFrame | null {
  if (protocol < CONDITIONS_PROTOCOL && frame.type === 'pong' && frame.speed?.condition) {
    const { condition: _, ...speed } = frame.speed;
    return frameForProtocol({ ...frame, speed }, protocol);
  }
  if (protocol >= ORDERED_CHANGES_PROTOCOL) return frame;
  if (frame.type === 'cancel') return null;
  if (frame.type === 'call' && 'basedOn' in frame.call) {
    const { basedOn: _, ...call } = frame.call;
    return frameForProtocol({ ...frame, call }, protocol);
  }
  return protocol === FIRST_PROTOCOL ? frameForFirstProtocol(frame) : frame;
}
