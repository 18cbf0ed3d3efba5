import { segmentsOf } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { HostPatch } from '../../client/vm/managed-hosts.ts';
import { allows } from '../../core/credentials/credential.ts';
import { badRequest, ok, refuse } from '../../core/http/problem.ts';
import { readRange } from '../../core/http/range.ts';
import { findPathProblem } from '../../core/http/target.ts';
import { checkDocument } from '../../core/routing/invalid.ts';
import type { ShapeOf } from '../../core/routing/schemas.ts';
import type { Steps } from '../../core/steps.ts';
import {
  ADDRESS_TARGET,
  type BatchContext,
  type BatchRecords,
  type Commands,
  NO_VALUE,
  type OperationItem,
  PATCH_ELSEWHERE,
} from '../../extensions/batches/batch-route.ts';
import { exposureOperation, readReader } from '../exposures/exposure-routes.ts';
import { addressCommand, putHost } from '../hosts/routes/host-commands.ts';
import { putProfile } from '../profiles/profile-commands.ts';
import { rangeOperation } from '../ranges/range-routes.ts';

const BINDING = z.strictObject({ takeOver: z.boolean().default(false) } satisfies ShapeOf<
  Pick<HostPatch, 'takeOver'>
>);

export const BATCH_RECORDS: BatchRecords = {
  tops: ['/v1/hosts', '/v1/profiles', '/v1/ranges', '/v1/exposures'],
  readOperation: recordOperation,
  locate(tree, path) {
    if (tree === 'range' || tree === 'exposure') {
      const name = (tree === 'range' ? readRange : readReader)(path.slice(1));
      return name.type === 'ok' ? ok(`/${name.value}`) : name;
    }
    return segmentsOf(path).length === 1
      ? ok(path)
      : refuse(badRequest(`expected a path of the form /NAME for a ${tree}, not ${path}`));
  },
};

/** Converts an operation on a host, on an address of a host, on a profile, or on a range. */
function* recordOperation(item: OperationItem, path: string, context: BatchContext): Steps<Commands> {
  const { value } = item;
  if ([item.post, item.subs, item.hosts].some((field) => field !== undefined))
    return refuse(badRequest('hosts, profiles and ranges do not support "post", "subs" or "hosts"'));
  const excess = findPathProblem(path, context);
  if (excess !== null) return refuse(excess);
  const [, route, name, ...rest] = segmentsOf(path);
  const isHost = route === 'hosts' && rest.length === 0;
  if (item.patch !== undefined && !isHost) return refuse(PATCH_ELSEWHERE);
  if (name !== undefined && ADDRESS_TARGET.test(path)) {
    const binding = checkDocument(value ?? {}, BINDING, ['value']);
    if (binding.type === 'problem') return binding;
    // Adding the address's network to the host needs the scope `rules`.
    const how = { takesOver: binding.value.takeOver, addsNetwork: allows(context.identity, 'rules') };
    return addressCommand(name, rest.slice(1).join('/'), item.delete === undefined ? how : null);
  }
  if (item.delete === undefined && value === undefined) return refuse(NO_VALUE);
  if (route === 'exposures') return exposureOperation([name, ...rest].join('/'), value);
  if (route === 'ranges')
    return yield* rangeOperation([name, ...rest].join('/'), value, context, context.size);
  if (route === 'profiles') {
    if (name === undefined || rest.length > 0)
      return refuse(badRequest(`${path} is not a profile; expected /v1/profiles/NAME`));
    return value === undefined
      ? ok({ type: 'deleteProfile', name })
      : yield* putProfile(name, value, context, context.size);
  }
  if (name === undefined || !isHost)
    return refuse(
      badRequest(
        `${path} is neither a host nor a host's address; expected /v1/hosts/NAME or /v1/hosts/NAME/addresses/ADDRESS`,
      ),
    );
  if (value === undefined) return ok({ type: 'deleteHost', name });
  return yield* putHost({ name, document: value, creates: item.patch === undefined }, context, context.size);
}
