import { duration, formatMs } from '@metad/cluster-api/internal';
import { InvalidArgumentError, Option } from 'commander';
import type { z } from 'zod';

/** Returns a parser for a flag that accepts the same values as a setting of metad. */
export function flagParser<Schema extends z.ZodType>(schema: Schema): (raw: string) => z.output<Schema> {
  return (raw) => {
    const parsed = schema.safeParse(raw);
    if (parsed.success) return parsed.data;
    throw new InvalidArgumentError(parsed.error.issues.map(({ message }) => message).join('; '));
  };
}

/** The option `--timeout`, which limits a wait. Its value is in milliseconds. */
export function timeoutOption(help: string, defaultMs: number, maxMs = 86_400_000): Option {
  return new Option('--timeout <time>', help)
    .argParser(flagParser(duration({ min: 1000, max: maxMs })))
    .default(defaultMs, formatMs(defaultMs));
}
