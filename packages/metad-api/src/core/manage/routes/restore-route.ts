import { createRoute } from '@hono/zod-openapi';
import type { ManageParts } from '../../../core/manage/base/common.ts';
import { WRITE_REQUEST, WRITE_RESPONSES, write } from '../../../core/manage/write/write.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { needs } from '../../../core/routing/schemas.ts';
import { CONFIRM_RESTORE } from '../../metadata/restore-hold.ts';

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
