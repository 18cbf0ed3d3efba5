import { z } from 'zod';
import {
  type AssignedNetwork,
  type AssignmentChange,
  type AssignmentResult,
  BRIDGE_NAME,
  BRIDGE_PATTERN,
  MAX_SEGMENTS,
  MAX_VLAN,
} from '../../../client/vm/gateway-assignments.ts';
import { EXPECTED_NETWORK, NETWORK_NAME } from '../../../core/http/client-name.ts';
import type { ShapeOf } from '../../../core/routing/schemas.ts';
import { MAX_GATEWAY_KEYS } from '../../records/gateway-keys.ts';
import { EXPECTED_GATEWAY, GATEWAY_NAME } from '../../records/gateway-protocol.ts';

const MAX_PATTERNS = 16;
const MAX_PREFERRED = 16;
const MAX_URL_LENGTH = 128;
/** Enough for full lists. */
export const MAX_CHANGE_VALUES = 7 * MAX_SEGMENTS;

const EXPECTED_BRIDGE = 'expected the name of a bridge: up to 15 letters, digits, ".", "_", "+" and "-"';
const EXPECTED_VLAN = `expected a VLAN tag from 1 to ${MAX_VLAN}`;
const EXPECTED_URL = `expected https://HOST:PORT, with up to ${MAX_URL_LENGTH} characters`;

const textLike = (pattern: RegExp, expected: string) => z.string(expected).regex(pattern, expected);
const upTo = <Item extends z.ZodType>(max: number, item: Item) =>
  z.array(item, 'expected a list').max(max, `expected at most ${max} items`);

const GATEWAY = textLike(GATEWAY_NAME, EXPECTED_GATEWAY);
const FLAG = z.boolean('expected true or false').optional();
const NODE_URL = textLike(/^https:\/\/([\w.-]+|\[[\da-fA-F:.]+\])(:[1-9]\d*)?$/, EXPECTED_URL)
  .max(MAX_URL_LENGTH, EXPECTED_URL)
  .refine((text) => URL.canParse(text), EXPECTED_URL);

export const MANAGED_BRIDGES = upTo(
  MAX_PATTERNS,
  textLike(BRIDGE_PATTERN, `${EXPECTED_BRIDGE}, or "*" for any text`),
)
  .optional()
  .describe('Patterns of the bridges on which the gateway may be assigned networks');

export const ASSIGNED_NETWORK = z.strictObject({
  network: textLike(NETWORK_NAME, EXPECTED_NETWORK),
  bridge: textLike(BRIDGE_NAME, EXPECTED_BRIDGE),
  vlan: z.int(EXPECTED_VLAN).min(1, EXPECTED_VLAN).max(MAX_VLAN, EXPECTED_VLAN).optional(),
} satisfies ShapeOf<AssignedNetwork>);

const WITHDRAWN = ASSIGNED_NETWORK.partial({ bridge: true }).refine(
  ({ bridge, vlan }) => bridge || !vlan,
  '"vlan" requires "bridge"',
);

export const ASSIGNMENT_CHANGE = z.strictObject({
  gateways: z.union(
    [z.literal('all'), upTo(MAX_GATEWAY_KEYS, GATEWAY)],
    'expected "all", or a list of gateways',
  ),
  add: upTo(MAX_SEGMENTS, ASSIGNED_NETWORK).optional(),
  like: GATEWAY.optional().describe('The name of a gateway whose assigned networks are copied to `gateways`'),
  remove: upTo(MAX_SEGMENTS, WITHDRAWN)
    .optional()
    .describe(
      'The networks to withdraw, before `add` is applied. A network without `bridge` is withdrawn from all bridges',
    ),
  prefer: upTo(MAX_PREFERRED, NODE_URL)
    .overwrite((urls) => [...new Set(urls)])
    .optional()
    .describe('The manage port URLs of the nodes that the gateways try first. Replaces the previous list'),
  force: FLAG.describe(
    'Assigns the added bridges and VLANs even if other networks use them, and withdraws the conflicting assignments from all gateways',
  ),
  accept: FLAG.describe(
    'After a restore: the gateways replace their stored assignments with those of the restored cluster',
  ),
  dryRun: FLAG.describe('Returns the result with its warnings, and changes nothing'),
} satisfies ShapeOf<AssignmentChange>);

export const ASSIGNMENT_RESULT = z.object({
  gateways: z
    .array(z.string())
    .describe('The gateways whose assignment now includes the change, or included it already'),
  skipped: z
    .array(z.object({ name: z.string(), reason: z.string() }))
    .describe('The gateways to which no part of the change was applied'),
  revision: z.int(),
  cluster: z.string().optional().describe('The id of the cluster. A restore changes it'),
  warnings: z.array(z.string()).optional(),
  disruptive: FLAG.describe(
    'Whether the change moves a bridge or VLAN to another tenant, or leaves running VMs without metadata',
  ),
} satisfies ShapeOf<AssignmentResult>);
