import { type ContentCommand, type Leaf, writeOf } from '@metad/kv-store';
import { onTestFinished, vi } from 'vitest';
import type { TestNode } from './test-node.ts';

/** Many more leaves than are read in one turn, or rendered in one piece. */
export const MANY = 6000;

/** Leaves with the same value. Their names sort differently than their paths. */
export function manyLeaves(value: string, count = MANY): Leaf[] {
  const names = ['a', 'a-b', 'a.b', 'a0', 'é', '\u{1f511}', '\uffee'];
  return Array.from({ length: count }, (_, i): Leaf => {
    const name = names[i % names.length] ?? '';
    return [`/${name}/${name}${i % 101}/n${i}`, value];
  });
}

/** Writes many leaves below `path` in one write. */
export function writeMany(
  { replica }: Pick<TestNode, 'replica'>,
  path: string,
  value: string,
  count?: number,
): void {
  const leaves = manyLeaves(value, count).map(([at, text]): Leaf => [path + at, text]);
  writeDirectly(replica, { type: 'merge', tree: 'data', leaves });
}

/** Makes a version of each command, without requests. */
export function writeDirectly(replica: TestNode['replica'], ...commands: readonly ContentCommand[]): void {
  replica.applyAll(commands.map((command) => ({ ...writeOf([command]), time: 1 })));
}

/** Counts the cursors that a node opens from now on. */
export class Cursors {
  opened = 0;
  /** Cursors that are open now. */
  open = 0;
  /** The highest value of `open`. */
  most = 0;
  /** Called before each read through a cursor. */
  onRead: () => void = () => undefined;

  constructor({ replica }: TestNode) {
    const { state } = replica;
    const original = state.openCursor.bind(state);
    const spy = vi.spyOn(state, 'openCursor').mockImplementation(() => {
      const cursor = original();
      let isOpen = true;
      this.opened += 1;
      this.open += 1;
      this.most = Math.max(this.most, this.open);
      return {
        view: cursor.view,
        read: (look) => {
          this.onRead();
          return cursor.read(look);
        },
        close: () => {
          if (isOpen) this.open -= 1;
          isOpen = false;
          cursor.close();
        },
      };
    });
    onTestFinished(() => spy.mockRestore());
  }
}
