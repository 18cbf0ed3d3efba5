import { Duplex } from 'node:stream';
import { logIndex, nodeId, term } from '@metad/raft-core';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { FrameStream } from '../../src/peers/frame-stream.ts';
import { DEFAULT_PEER_LIMITS } from '../../src/peers/limits.ts';
import { encodeFrame, type PeerFrame } from '../../src/peers/wire/frame.ts';

const HEARTBEAT: PeerFrame = {
  type: 'messages',
  messages: [
    { type: 'heartbeat', from: nodeId(1), to: nodeId(2), term: term(1), committed: logIndex(0), round: 1 },
  ],
};

function chunkOf(size: number, id = 1): PeerFrame {
  return {
    type: 'snapshot',
    frame: { type: 'chunk', id, offset: 0, bytes: Buffer.alloc(size, `chunk ${id}`) },
  };
}

function endOf(limits = {}) {
  const written: Buffer[] = [];
  const socket = new Duplex({
    write(chunk, _encoding, done) {
      written.push(chunk);
      done();
    },
  });
  const options = {
    socket,
    limits: { ...DEFAULT_PEER_LIMITS, ...limits },
    onBacklog: () => undefined,
  };
  return { stream: new FrameStream(options), socket, take: () => Buffer.concat(written.splice(0)) };
}

/** Passes bytes in both directions until the sender is silent. Returns the frames that the receiver has read. */
function deliver(sender: ReturnType<typeof endOf>, receiver = endOf()) {
  const frames: PeerFrame[] = [];
  for (let bytes = sender.take(); bytes.length > 0; bytes = sender.take()) {
    frames.push(...receiver.stream.read(bytes));
    expect([...sender.stream.read(receiver.take())]).toEqual([]);
  }
  return frames;
}

const bytesOf = (frames: PeerFrame[]) => Buffer.concat(frames.map(encodeFrame));

test('bulk frames of any size arrive intact and in order, also if the link is closed right away', async () => {
  const size = fc.oneof(fc.nat(10_000), fc.nat(600_000));
  await fc.assert(
    fc.property(fc.array(size, { maxLength: 8 }), fc.boolean(), (sizes, closes) => {
      const sender = endOf();
      const frames = sizes.map(chunkOf);
      for (const frame of frames) sender.stream.write(frame);
      if (closes) sender.stream.end();
      expect(bytesOf(deliver(sender)).equals(bytesOf(frames))).toBe(true);
    }),
    { numRuns: 40 },
  );
});

test('a heartbeat overtakes bulk data, and only bulk frames are limited by the waiting data', () => {
  const sender = endOf();
  sender.stream.write(chunkOf(1_000_000));
  expect(sender.stream.bytesAheadOf(chunkOf(1))).toBeGreaterThan(950_000);
  expect(sender.stream.bytesAheadOf(HEARTBEAT)).toBe(0);
  sender.stream.write(HEARTBEAT);
  expect(deliver(sender).map(({ type }) => type)).toEqual(['messages', 'snapshot']);
});

test('fragments do not get around the limit of a frame', () => {
  const sender = endOf();
  sender.stream.write(chunkOf(300_000));
  expect(() => deliver(sender, endOf({ maxReceivedFrameBytes: 256 * 1024 }))).toThrow('over the limit');
});

test('a confirmation without a fragment is rejected', () => {
  expect(() => [...endOf().stream.read(encodeFrame({ type: 'fragmentReceived' }))]).toThrow('never sent');
});

test.for(['delivered', 'closed'])('a stream with waiting data becomes quiet when it is %s', async (end) => {
  const sender = endOf();
  sender.stream.write(chunkOf(1_000_000));
  const quiet = sender.stream.quiet();
  expect(await Promise.race([quiet, 'busy'])).toBe('busy');
  if (end === 'closed') sender.socket.destroy();
  else deliver(sender);
  await quiet;
});
