import { expect, onTestFinished, test, vi } from 'vitest';
import { DEFAULT_SNAPSHOT_LIMITS as limits } from '../../../src/node/snapshots/limits.ts';
import { SharedChunks } from '../../../src/node/snapshots/shared-chunks.ts';
import { SnapshotTransfer } from '../../../src/node/snapshots/transfer.ts';
import { FAKEABLE_RUNTIME } from '../../support/fakeable-runtime.ts';

test.for(['an erase', 'has not responded'])(
  'a transfer on a link that never drains ends: %s',
  async (reason) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const abort = new AbortController();
    const transfer = new SnapshotTransfer({
      sharedChunks: new SharedChunks(),
      runtime: FAKEABLE_RUNTIME,
      id: 1,
      reader: { manifest: { bytes: 2 ** 30 }, read: async () => new Uint8Array(1) },
      channel: {
        closed: new AbortController().signal,
        send: vi.fn(),
        quiet: () => new Promise(() => undefined),
      },
      limits,
      message: () => ({ term: 1 }),
      signal: abort.signal,
    } as never);
    const outcome = transfer.run();
    transfer.receive({ type: 'progress', id: 1, offset: 0 });
    await vi.advanceTimersByTimeAsync(1);
    if (reason === 'an erase') abort.abort(reason);
    else await vi.advanceTimersByTimeAsync(limits.stallMs);
    expect(await outcome).toEqual({ type: 'failed', reason: expect.stringContaining(reason) });
  },
);
