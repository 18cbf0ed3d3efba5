import type { HostCondition, ManagedHost } from '@metad/metad-api/client';
import { printable } from '../text.ts';

// The node decides the condition of a host, and words it. This file has what metadctl and the console add.

const LABELS = new Map([
  ['otherNic', 'other NIC'],
  ['otherUuid', 'other UUID'],
  ['noUuid', 'no UUID'],
  ['otherTenant', 'other tenant'],
]);

export function conditionLabel({ code }: HostCondition): string {
  return LABELS.get(code) ?? printable(code);
}

/** The present name of an enrolled host's VM, or else its name at the enrollment. */
export function vmNameOf({ enrolled, condition }: ManagedHost): string | undefined {
  return enrolled && ((condition?.vm?.own && condition.vm.name) || enrolled.vm);
}

/** A command that is safe has a line of its own, which no name of a VM can forge. */
export function conditionLines(host: string, condition: HostCondition): string[] {
  const { message, remedy, command } = condition;
  const advice =
    remedy === null ? [] : [`  ${command ? remedy.replace(command, 'the command below') : remedy}`];
  return [
    `${host}: ${conditionLabel(condition)}: ${message}`,
    ...advice,
    ...(command ? [`  ${command}`] : []),
  ].map(printable);
}
