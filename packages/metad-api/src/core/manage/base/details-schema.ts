import { z } from 'zod';
import { type ProblemDetails, REMEDIES } from '../../../client/problem-details.ts';
import type { WideShapeOf } from '../../routing/client-types.ts';
import type { ShapeOf } from '../../routing/schemas.ts';

/**
 * The schema of `ProblemDetails`. `remedy` is not an enum, because generated clients would refuse the names of a later
 * release.
 */
export const DETAILS = z
  .object({
    cause: z.string().describe('What is wrong, without `position`, `parameter` and `advice`'),
    position: z
      .object({ list: z.enum(['if', 'do']), index: z.int().nonnegative() } satisfies ShapeOf<
        NonNullable<ProblemDetails['position']>
      >)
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
  } satisfies WideShapeOf<ProblemDetails>)
  .meta({ id: 'ProblemDetails', description: 'The parts of a message. Its words may change in any release' });
