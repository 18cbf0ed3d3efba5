import { createRoute } from '@hono/zod-openapi';
import type { StateView } from '@metad/kv-store/internal';
import { type EnrollHost, findEnrollmentObstacle } from '@metad/kv-store/internal/vm';
import { type Checked, ok, refuse } from '../../../core/http/problem.ts';
import { readClient } from '../../../core/manage/commands/named-network.ts';
import { propose, requestKeyOf, WRITE_REQUEST, WRITE_RESPONSES } from '../../../core/manage/write/write.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { respond } from '../../../core/routing/respond.ts';
import { needs } from '../../../core/routing/schemas.ts';
import type { GatewayParts } from '../../gateways/status/gateway-parts.ts';
import { refusalOf } from '../../gateways/status/refused-vms.ts';
import { type VmLookup, vmsWithNic } from '../../gateways/status/vm-index.ts';
import { enrollCommand } from '../../records/enrollment.ts';

const ROUTE = createRoute({
  method: 'put',
  path: '/v1/enrollments/:address{[^]+}',
  operationId: 'enrollVm',
  tags: ['hosts'],
  summary: 'Enroll the running VM that has this NIC, as its first request for boot files would',
  ...needs(['admin']),
  request: WRITE_REQUEST,
  responses: WRITE_RESPONSES,
});

const conflict = (message: string) => refuse({ reason: 'conflict', message });

/** `/v1/enrollments`: for a VM that has lost its host, as in a restore. It has booted, so it requests no boot files. */
export function enrollmentRoute(app: PortApp, parts: GatewayParts): void {
  const { feed, freshness, gatewayWatch, gatewayContacts } = parts;
  addRoute(app, ROUTE, async (c) => {
    const nic = readClient(c.var.path.slice(1));
    if (nic.type === 'problem') return respond(c, nic.problem);
    await gatewayWatch.refresh();
    const problem = await freshness.passBarrier();
    if (problem !== null) return respond(c, problem);
    const plan = () => feed.read((view) => planEnrollment(view, nic.value, gatewayContacts.vms));
    const command = plan();
    if (command.type === 'problem') return respond(c, command.problem);
    const result = await propose(c, { operations: [command.value], requestKey: requestKeyOf(c) }, parts);
    // The command has no effect if another write has just put an obstacle in its way.
    const after = plan();
    return respond(c, after.type === 'problem' ? after.problem : result);
  });
}

/** For a VM that is enrolled already, the command has no effect. So a request can be repeated. */
function planEnrollment(view: StateView, nic: string, vms: VmLookup): Checked<EnrollHost> {
  const [vm, ...others] = vmsWithNic(vms, nic);
  if (vm === undefined) return conflict(`no gateway reports a running VM with the NIC ${nic}`);
  const { name, uuid, nics, tags, proof, source } = vm;
  if (source.isUntrusted)
    return conflict(
      `only an invited learner (a read-only node that has joined with an invitation) reports this VM, and such a node is not trusted for enrollment; make sure that the gateway ${source.name} can reach a voter`,
    );
  if (others.some((one) => one.uuid !== uuid))
    return conflict(`several VMs have the NIC ${nic}; give each VM its own MAC address, and try again`);
  const refusal = refusalOf(view, nic, vm, vms);
  // This request is the explicit action that hands a VM without a host over to the network's tenant.
  if (refusal !== null && refusal.cause !== 'leftBehind')
    return conflict(`${refusal.problem}; ${refusal.remedy}`);
  if (tags === undefined)
    return conflict(
      "the gateway does not report the VM's tags; run curl http://169.254.169.254/nocloud/meta-data in the VM, which enrolls it",
    );
  const command = enrollCommand(nic, { vm: name, uuid, nics, tags, proof });
  const obstacle = findEnrollmentObstacle(view.registry(), command);
  if (obstacle?.cause === 'off')
    return conflict(
      `the network ${command.network} enrolls no VMs; enable enrollment with metadctl network set ${command.network} --enroll PROFILE`,
    );
  return obstacle === null || view.registry().binding(nic)
    ? ok(command)
    : conflict(
        `${nic} has a mapping or rules, so its VM cannot be enrolled; remove the mapping and the rules first`,
      );
}
