const BLOCK_BYTES = 512;

/** Returns a ustar archive of text files that only their owner can read. Paths must be at most 100 bytes long. */
export function tar(files: readonly (readonly [path: string, text: string])[], time: Date): Buffer {
  const octal = (value: number, digits: number) => `${value.toString(8).padStart(digits, '0')}\0`;
  const blocks = files.flatMap(([path, text]) => {
    const content = Buffer.from(text);
    const header = Buffer.alloc(BLOCK_BYTES);
    header.write(path, 0, 100);
    header.write(octal(0o600, 7) + octal(0, 7) + octal(0, 7), 100); // Mode, owner and group.
    header.write(octal(content.length, 11) + octal(Math.floor(time.getTime() / 1000), 11), 124);
    header.fill(' ', 148, 156); // The checksum is computed with spaces in its own field.
    header.write('0', 156); // A regular file.
    header.write('ustar\u000000', 257);
    const checksum = header.reduce((sum, byte) => sum + byte, 0);
    header.write(octal(checksum, 6), 148);
    return [header, content, Buffer.alloc((BLOCK_BYTES - (content.length % BLOCK_BYTES)) % BLOCK_BYTES)];
  });
  return Buffer.concat([...blocks, Buffer.alloc(2 * BLOCK_BYTES)]);
}
