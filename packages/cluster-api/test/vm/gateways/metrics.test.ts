import type { GatewayStatus } from '@metad/metad-api/client';
import { expect, test } from 'vitest';
import { gatewaysText } from '../../../src/vm/gateways/metrics.ts';

const UNGUARDED = { state: 'up', problems: [{ kind: 'unguarded', message: '' }] };

async function seriesOf(gateways: object[] | null): Promise<string[]> {
  return (await gatewaysText(gateways as GatewayStatus[] | null)).match(/^metad_gateway_problems.*/gm) ?? [];
}

test('a node reports that no gateway has a problem only if it can tell', async () => {
  const unguarded = 'metad_gateway_problems{problem="unguarded"} 2';
  const silent = 'metad_gateway_problems{problem="silent"} 0';
  expect(await seriesOf([UNGUARDED, UNGUARDED])).toEqual(expect.arrayContaining([unguarded, silent]));
  expect(await seriesOf([UNGUARDED, UNGUARDED, { state: 'unknown', problems: [] }])).toEqual([unguarded]);
  expect(await seriesOf(null)).toEqual([]);
});
