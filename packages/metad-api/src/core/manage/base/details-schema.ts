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
    cause: z
      .string()
      .describe(
        'The description of the problem, without the parts that are in `position`, `parameter` and `advice`',
      ),
    position: z
      .object({ list: z.enum(['if', 'do']), index: z.int().nonnegative() } satisfies ShapeOf<
        NonNullable<ProblemDetails['position']>
      >)
      .optional()
      .describe('The position of the batch item that was refused'),
    parameter: z.string().optional().describe('The refused parameter or header'),
    path: z.string().optional().describe('The data path that the message refers to'),
    file: z
      .string()
      .optional()
      .describe('The boot file that the message refers to. `cause` starts with this name'),
    advice: z.string().optional().describe('The suggested next step, as human-readable text'),
    remedy: z
      .string()
      .optional()
      .describe(
        `The suggested next step, as a code for programs: ${REMEDIES.join(', ')}. Later releases may add codes`,
      ),
  } satisfies WideShapeOf<ProblemDetails>)
  .meta({
    id: 'ProblemDetails',
    description:
      'The structured parts of an error or warning. The wording of messages may change in any release',
  });
