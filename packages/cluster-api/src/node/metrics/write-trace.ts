import type { Entry, LogId } from '@metad/raft-core';
import type { Histogram } from 'prom-client';
import { MetricRegistry } from './metric-registry.ts';

/**
 * The stages of a write, in order: the labels of `metad_write_stage_seconds`. A write begins with `http` on the cluster
 * port, and with `hop` on the manage port. Each stage ends when:
 * - `http`: the cluster port has encoded the command.
 * - `hop`: the command has crossed the channel from the HTTP thread.
 * - `propose`: the entry is sent to the peers.
 * - `sync`: the entry is on the leader's disk.
 * - `network`: a quorum has the entry.
 * - `apply`: the entry is applied.
 * - `answer`: the client is answered.
 */
export const WRITE_STAGES = ['http', 'hop', 'propose', 'sync', 'network', 'apply', 'answer'] as const;
export type WriteStage = (typeof WRITE_STAGES)[number];

/** After this time a write without a response is dropped, so that another one can be traced. */
const MAX_TRACED_MS = 10_000;

interface Traced {
  readonly command: Uint8Array;
  readonly startedAt: number;
  /** Whether the write came from a client of this node, so that `answered` will be called. */
  readonly isLocal: boolean;
  /** When the last stage ended, by `performance.now`. */
  at: number;
  logId: LogId | null;
  stage: WriteStage;
}

/**
 * Measures how long a write spends in each stage on the leader. It follows one write at a time, so the cost does not
 * depend on the load.
 */
export class WriteTrace {
  readonly #seconds: Histogram<'stage'>;
  #traced: Traced | null = null;

  constructor(registry = new MetricRegistry()) {
    const help = 'Time that a write spends in each stage on the leader, sampled one write at a time.';
    this.#seconds = registry.histogram('metad_write_stage_seconds', help, { labelNames: ['stage'] });
    for (const stage of WRITE_STAGES) this.#seconds.zero({ stage });
  }

  /** Called when a client's write arrives on this thread. Its first stage began at `since` (`performance.now`). */
  begin(command: Uint8Array, { stage, since }: { stage: 'http' | 'hop'; since: number }): void {
    const now = performance.now();
    if (!this.#mayBeginTrace(now)) return;
    this.#traced = { command, startedAt: now, isLocal: true, at: since, logId: null, stage };
    this.#end(stage, 'propose', now);
  }

  /** The leader has appended the command to its log. The trace of a forwarded write starts here. */
  proposed(command: Uint8Array, logId: LogId): void {
    if (this.#traced?.command === command) {
      this.#traced.logId = logId;
      return;
    }
    const now = performance.now();
    if (!this.#mayBeginTrace(now)) return;
    this.#traced = { command, startedAt: now, isLocal: false, at: now, logId, stage: 'propose' };
  }

  /** These entries are sent to the peers and are about to be written. */
  writing(entries: readonly Entry[]): void {
    if (this.#isTracedAmong(entries, 'propose')) this.#end('propose', 'sync');
  }

  written(entries: readonly Entry[]): void {
    if (this.#isTracedAmong(entries, 'sync')) this.#end('sync', 'network');
  }

  /** These entries are committed and about to be applied. */
  applying(entries: readonly Entry[]): void {
    if (this.#isTracedAmong(entries, 'network')) this.#end('network', 'apply');
  }

  applied(entries: readonly Entry[]): void {
    if (!this.#isTracedAmong(entries, 'apply')) return;
    this.#end('apply', 'answer');
    if (this.#traced?.isLocal === false) this.#traced = null;
  }

  /** The client gets its response, whatever the outcome is. */
  answered(command: Uint8Array): void {
    if (this.#traced?.command !== command) return;
    if (this.#traced.stage === 'answer') this.#end('answer', 'answer');
    this.#traced = null;
  }

  #mayBeginTrace(now: number): boolean {
    return this.#traced === null || now - this.#traced.startedAt > MAX_TRACED_MS;
  }

  /** Whether the traced write is in this stage and its entry is one of `entries`. */
  #isTracedAmong(entries: readonly Entry[], stage: WriteStage): boolean {
    const logId = this.#traced?.logId;
    if (logId == null || this.#traced?.stage !== stage) return false;
    const [first] = entries;
    if (first === undefined || first.index > logId.index) return false;
    return entries[logId.index - first.index]?.term === logId.term;
  }

  #end(stage: WriteStage, next: WriteStage, now = performance.now()): void {
    if (this.#traced === null) return;
    this.#seconds.observe({ stage }, (now - this.#traced.at) / 1000);
    this.#traced.at = now;
    this.#traced.stage = next;
  }
}
