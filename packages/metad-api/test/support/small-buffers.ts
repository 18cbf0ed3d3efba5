import { onTestFinished } from 'vitest';
import { BodyBuilder } from '../../src/core/render/body-builder.ts';

/** Characters of one to four bytes in UTF-8. */
export const MULTI_BYTE = 'xé北😀';

/** With these prime sizes, the cuts fall at every byte of a repeated `MULTI_BYTE`. */
const SIZES = [7, 13, 61, Number.POSITIVE_INFINITY];

/**
 * For the rest of the test, cuts the buffers of all rendered bodies and listings at any byte, as an update of a large
 * listing does. `next` switches to the next size, which it multiplies by `scale`.
 */
export function useSmallBuffers(): { next(scale?: number): void } {
  const size = { bytes: Number.POSITIVE_INFINITY, count: 0 };
  const { buffers, finish } = BodyBuilder.prototype;
  // A spy would keep every body in memory.
  BodyBuilder.prototype.buffers = function () {
    return buffers.call(this).flatMap((whole) => {
      const pieces: Buffer[] = [];
      for (let start = 0; start < whole.length; start += size.bytes)
        pieces.push(whole.subarray(start, Math.min(start + size.bytes, whole.length)));
      return pieces;
    });
  };
  // With every second size, all bodies are decoded to text like the small ones, which rarely contain a buffer.
  BodyBuilder.prototype.finish = function () {
    const { length } = this;
    if (size.count % 2 === 1) this.length = 0;
    const body = finish.call(this);
    this.length = length;
    return body;
  };
  onTestFinished(() => {
    Object.assign(BodyBuilder.prototype, { buffers, finish });
  });
  return {
    next(scale = 1) {
      size.bytes = scale * (SIZES[size.count++ % SIZES.length] ?? 1);
    },
  };
}
