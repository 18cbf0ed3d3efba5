import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const src = new URL('../src/', import.meta.url);

const files = readdirSync(src).filter((file) => file.endsWith('.ts'));

test.each(files)('%s has at most 350 lines', (file) => {
  expect(readFileSync(new URL(file, src), 'utf8').split('\n').length).toBeLessThanOrEqual(350);
});
