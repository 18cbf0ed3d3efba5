import type { Leaf } from '@metad/kv-store';
import { expect, test } from 'vitest';
import { BodyBuilder, BUFFER_BYTES } from '../../../src/core/render/body-builder.ts';
import { Position } from '../../../src/core/render/fields.ts';
import { Listing } from '../../../src/core/render/listing.ts';
import type { Steps } from '../../../src/core/steps.ts';

function finished<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

const TEXT = '北京😀é第三机房'.repeat(20);
const nameOf = (n: number) => `h${String(n).padStart(4, '0')}`;

// The padding moves the end of the first buffer through every byte of the repeated text.
test.for(['json', 'yaml', 'text'] as const)('a small part of an updated %s listing is intact', (format) => {
  const position = new Position({ format, pretty: false });
  const leaves = Array.from({ length: 600 }, (_, n): Leaf => [`/${nameOf(n)}`, TEXT]);
  const listing = finished(Listing.render(leaves, position, []));
  expect(listing.bytes).toBeGreaterThan(BUFFER_BYTES);
  let cutCharacters = 0;
  for (let padding = 1; padding <= Buffer.byteLength(TEXT) / 20; padding += 1) {
    const fresh = finished(Listing.render([[`/${nameOf(0)}`, 'x'.repeat(padding)]], position, []));
    const updated = listing.with([nameOf(0)], fresh, position.form);
    for (let from = 1; from < updated.count; from += 1) {
      const pieces = updated.run({ from, to: from + 1 });
      if (pieces.length === 1) continue;
      if (pieces.join('').includes('\ufffd')) cutCharacters += 1;
      const body = new BodyBuilder();
      body.add(pieces);
      expect(body.finish()).toBe(Buffer.concat(listing.run({ from, to: from + 1 })).toString());
    }
  }
  expect(cutCharacters).toBeGreaterThan(0);
});
