import type { z } from 'zod';

/**
 * Parses untrusted JSON, such as a peer query or its response. Returns null if it is malformed or does not match the
 * schema.
 */
export function parseWithSchema<T>(schema: z.ZodType<T>, text: string): T | null {
  try {
    return schema.safeParse(JSON.parse(text)).data ?? null;
  } catch {
    return null;
  }
}
