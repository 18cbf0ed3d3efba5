import { z } from 'zod';
import { REMEDIES } from '../../client/problem-details.ts';

/** Describes `ProblemDetails`. `remedy` is no enum, because generated clients would refuse the names of a later release. */
export const DETAILS = z
  .object({
    cause: z.string().describe('What is wrong, without `position`, `parameter` and `advice`'),
    position: z
      .object({ list: z.enum(['if', 'do']), index: z.int().nonnegative() })
      .optional()
      .describe('The refused item of a batch'),
    parameter: z.string().optional().describe('The refused parameter or header'),
    path: z.string().optional().describe('The path of the data that this is about'),
    file: z.string().optional().describe('The boot file that this is about. `cause` starts with this name'),
    advice: z.string().optional().describe('What to do, in words'),
    remedy: z
      .string()
      .optional()
      .describe(`What would help: ${REMEDIES.join(', ')}. Later releases may add names`),
  })
  .meta({ id: 'ProblemDetails', description: 'The parts of a message. Its words may change in any release' });
