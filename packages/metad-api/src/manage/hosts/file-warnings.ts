import type { Operations } from '@metad/kv-store';
import type { PutHost } from '@metad/kv-store/internal';
import { bootWarnings } from '../../boot/warnings.ts';
import { inTurns, type Steps } from '../../steps.ts';

/** More warnings don't fit into a response header. */
const MAX_WARNINGS = 30;

/**
 * Returns the warnings about the boot files in a write. If it has files of several hosts, each warning names its host.
 */
export function warningsOfFiles(operations: Operations): string[] | Promise<string[]> {
  const hosts = operations.flatMap((one) => (one.type === 'putHost' && one.files?.length ? one : []));
  return hosts.length === 0 ? [] : inTurns(review(hosts));
}

function* review(hosts: readonly PutHost[]): Steps<string[]> {
  const warnings: string[] = [];
  for (const { name, files } of hosts) {
    const content = new Map(files?.map(([file, base64]) => [file, Buffer.from(base64, 'base64')]));
    const found = yield* bootWarnings((file) => content.get(file), name);
    warnings.push(...found.map((text) => (hosts.length === 1 ? text : `${JSON.stringify(name)}: ${text}`)));
    if (warnings.length >= MAX_WARNINGS) break;
  }
  return warnings.slice(0, MAX_WARNINGS);
}
