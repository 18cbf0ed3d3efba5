import type { Write } from '../../simulation/write.ts';

/** Decodes a command of the tests: any text, which writes a key of that name. */
export function decodeText(command: Uint8Array): Write {
  const text = new TextDecoder().decode(command);
  return { type: 'put', key: text, value: text };
}
