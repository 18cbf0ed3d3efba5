import type { Version } from '../../commands/version.ts';
import type { ChangedName, PriorValue } from './history-changes.ts';
import type { KeptWriter } from './kept-values.ts';

/** Size of a value in the JSON text, without its name and the old value. */
const overhead = 16;

/**
 * Used in place of a KeptWriter if the write is from a cluster at the first feature level. Such a write keeps its old
 * values only in the history.
 */
export const HISTORY_ONLY = 'historyOnly';

/** Tells the tables which version a change creates, and where its old values go. */
export interface Recording {
  /** The version of changed rows; 0 for a command outside a write. */
  readonly version: Version;
  /** Receives the old values; null if they are not recorded. */
  readonly prior: PriorValues | null;
  /** Whether removed rows are noted for the conditions on branches: see `Deletions`. */
  readonly notesDeletions?: boolean;
  /** Whether `StrictWrites` has planned all commands, so that setting their leaves hides no value. */
  readonly isStrict?: boolean;
}

/**
 * Collects the old values that one write replaces. They go to two tables:
 * - The history gets them as one text. If that is too large, it gets only the names, or nothing.
 * - KeptValues, from which an undo restores them, gets them if the write removes something, or if they are too large
 *   for the history.
 */
export class PriorValues {
  /**
   * Whether a very large removal may be recorded without its names (`noteMany`). False at the first feature level, at
   * which the history also does not mark removed names.
   */
  readonly takesMany: boolean;
  readonly #maxBytes: number;
  #keptWriter: KeptWriter | null;
  /** Values, or only names once the values are too large; null once the names are too large as well. */
  #noted: (PriorValue | ChangedName)[] | null = [];
  #keepsValuesForHistory: boolean;
  #removesAny = false;
  #valuesLength = 0;
  #namesLength = 0;

  /** `maxBytes` is the maximum length of the text for the history. Without `keptWriter`, only names are collected. */
  constructor(maxBytes: number, keptWriter: KeptWriter | typeof HISTORY_ONLY | null) {
    this.takesMany = keptWriter !== HISTORY_ONLY;
    this.#maxBytes = maxBytes;
    this.#keptWriter = keptWriter === HISTORY_ONLY ? null : keptWriter;
    this.#keepsValuesForHistory = keptWriter !== null;
  }

  /** If false, `note` ignores `before`, so the caller need not read it. */
  get takesValues(): boolean {
    return this.#keepsValuesForHistory || this.#writesToKeptValues;
  }

  /** If false, `note` records no further changes. */
  get takesNames(): boolean {
    return this.#noted !== null || this.#writesToKeptValues;
  }

  /** Whether the write removed something that can't be restored, or has called `keepNothing`. */
  get hasLostValues(): boolean {
    return (
      this.#removesAny &&
      !this.#keepsValuesForHistory &&
      (this.#keptWriter === null || this.#keptWriter.isCancelled)
    );
  }

  /** Adds the old value of a changed name. Call it once for each name. */
  note(value: PriorValue): void {
    const [kind, name, before, removed] = value;
    if (removed === 1) this.#removesAny = true;
    if (this.#writesToKeptValues) this.#keptWriter?.add(value);
    if (this.#noted === null) return;
    this.#namesLength += name.length + overhead;
    this.#valuesLength += name.length + (before?.length ?? 0) + overhead;
    const valueInHistory: PriorValue = this.takesMany ? value : [kind, name, before];
    this.#noted.push(this.#keepsValuesForHistory ? valueInHistory : [kind, name]);
    if (this.#keepsValuesForHistory && this.#valuesLength > this.#maxBytes) this.#dropValues();
    if (this.#namesLength > this.#maxBytes) this.#noted = null;
  }

  /**
   * Records a removal of too many names to list. The caller must keep the old values with the returned writer, unless
   * it is null.
   */
  noteMany(): KeptWriter | null {
    if (this.#keepsValuesForHistory) this.#dropValues();
    this.#noted = null;
    this.#removesAny = true;
    return this.#keptWriter;
  }

  /** Discards all old values of this write. An undo calls this when it moves rows back without listing them. */
  keepNothing(): void {
    this.#keptWriter?.cancel();
    this.#keptWriter = null;
    this.#removesAny = true;
    this.#keepsValuesForHistory = false;
    this.#noted = null;
  }

  /**
   * Call it last. Returns the text for the history, which `decodeValues` and `decodeNames` read; null if it is too
   * large.
   */
  finish(): string | null {
    const text = this.#encodeNoted();
    if (text === null && this.#keepsValuesForHistory) {
      this.#dropValues();
      return this.#encodeNoted();
    }
    if (this.#removesAny && this.#keepsValuesForHistory) this.#keepNoted();
    return text;
  }

  /** Whether each value goes to KeptValues at once, because the values have become too large for the history. */
  get #writesToKeptValues(): boolean {
    return !this.#keepsValuesForHistory && this.#keptWriter !== null && !this.#keptWriter.isCancelled;
  }

  #encodeNoted(): string | null {
    const text = this.#noted === null ? null : JSON.stringify(this.#noted);
    return text === null || Buffer.byteLength(text) > this.#maxBytes ? null : text;
  }

  #dropValues(): void {
    this.#keepNoted();
    this.#keepsValuesForHistory = false;
    this.#noted = this.#noted?.map(([kind, name]): ChangedName => [kind, name]) ?? null;
  }

  #keepNoted(): void {
    for (const value of this.#noted ?? []) if (value.length !== 2) this.#keptWriter?.add(value);
  }
}
