import { InvalidArgumentError } from 'commander';
import type { z } from 'zod';

/** Returns a parser for a flag that accepts the same values as a setting of metad. */
export function flagParser<Schema extends z.ZodType>(schema: Schema): (raw: string) => z.output<Schema> {
  return (raw) => {
    const parsed = schema.safeParse(raw);
    if (parsed.success) return parsed.data;
    throw new InvalidArgumentError(parsed.error.issues.map(({ message }) => message).join('; '));
  };
}
