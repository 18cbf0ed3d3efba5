import { createRoute } from '@hono/zod-openapi';
import { CONFIRM_RESTORE } from '../../metadata/restore-hold.ts';
import { addRoute } from '../../routing/add-route.ts';
import type { PortApp } from '../../routing/context.ts';
import { needs } from '../../routing/schemas.ts';
import type { ManageParts } from '../base/common.ts';
import { WRITE_REQUEST, WRITE_RESPONSES, write } from '../write/write.ts';

/** `/v1/restore-hold`: see `RestoreHold`. The status of a node shows whether the cluster has a hold. */
export function restoreRoute(app: PortApp, parts: ManageParts): void {
  const route = createRoute({
    method: 'delete',
    path: '/v1/restore-hold',
    operationId: 'confirmRestore',
    tags: ['history'],
    summary:
      'Confirm a restore, so that the cluster serves guests and gateways. This does not change the data version',
    ...needs(['admin']),
    request: WRITE_REQUEST,
    responses: WRITE_RESPONSES,
  });
  addRoute(app, route, (c) => write(c, { operations: [CONFIRM_RESTORE] }, parts));
}
