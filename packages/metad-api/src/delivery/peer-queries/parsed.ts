import type { z } from 'zod';

/** Reads JSON that another member has sent. Null if it is malformed. */
export function parsed<T>(schema: z.ZodType<T>, text: string): T | null {
  try {
    return schema.safeParse(JSON.parse(text)).data ?? null;
  } catch {
    return null;
  }
}
