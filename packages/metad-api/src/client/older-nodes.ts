// Older nodes send only a message where newer ones also send a code: 0.4.0 has no `ProblemDetails`, and 0.7.0 no causes of
// refusals and repairs. This file recovers those from the texts of such releases. No other code may parse a message. Don't
// adapt the patterns when a message is reworded: every node with the new wording sends the code.

import type { AssignedNetwork } from './gateway-assignments.ts';
import type { MetadError } from './metad-error.ts';
import type { ProblemDetails, Remedy } from './problem-details.ts';

/** `do[3]: …`, `invalid json: do[3]: …` or `invalid json: do[3] put: …`. */
const POSITION = /^(invalid json: )?(if|do)\[(\d+)\]:? /;
const PARAMETER = /^(ip|search|prefix|text): /;
const PATH = /^the value of (\/.*) is larger than \d+ bytes$/s;
const FILE = /^(user-data|meta-data|vendor-data|network-config|network_data\.json)[ :]/;

/** The advice at the end of a message, after a semicolon, and the remedy that it stands for. */
const ADVICE: readonly (readonly [advice: string, remedy: Remedy])[] = [
  ['release it first, or take it over ("takeOver": true, or take_over=true)', 'takeOver'],
  ['add "overwrite": true to undo it anyway', 'overwrite'],
  ['check them, then add "expose": true', 'expose'],
  ['GET /v1/history shows which versions can be undone', 'readHistory'],
  ['ranges are at /v1/ranges', 'useRange'],
  ['for a range, use /v1/ranges', 'useRange'],
  ['add "session": "off"', 'sessionOff'],
  ['metadctl host show lists those of boot files', 'listWarnings'],
];

/** Release 0.5.0 sends this one without details, too. */
const BACKUP_BUSY = 'another backup of this node is in progress';

/** The details that a newer node would send with this message or warning. Null if there are none. */
export function detailsInText(message: string): ProblemDetails | null {
  if (message === `${BACKUP_BUSY}: try again later`) return { cause: BACKUP_BUSY, remedy: 'waitForBackup' };
  const [item = '', lead = '', list, index] = POSITION.exec(message) ?? [];
  const [named = '', parameter] = PARAMETER.exec(message) ?? [];
  const [advice, remedy] = ADVICE.find(([words]) => message.endsWith(`; ${words}`)) ?? [];
  const end = advice === undefined ? undefined : -`; ${advice}`.length;
  const cause = lead + message.slice(item.length + named.length, end);
  const [path, file] = [PATH.exec(cause)?.[1], FILE.exec(cause)?.[1]];
  const found: Omit<ProblemDetails, 'cause'> = {
    ...((list === 'if' || list === 'do') && { position: { list, index: Number(index) } }),
    ...(parameter !== undefined && { parameter }),
    ...(path !== undefined && { path }),
    ...(file !== undefined && { file }),
    ...(advice !== undefined && remedy !== undefined && { advice, remedy }),
  };
  return Object.keys(found).length === 0 ? null : { cause, ...found };
}

/**
 * Whether the node does not have the route, because its release is older. Every release then returns the original Metad's
 * message `Not found`. A write can be refused with 404, too, but then the message mentions the missing host.
 */
export function isMissingRoute({ status, message }: MetadError): boolean {
  return status === 404 && message === 'Not found';
}

/** The parts of the reason for which a node of release 0.7.0 has not enrolled a VM. Null for any other reason. */
export function adviceInText(reason: string) {
  const [, problem, remedy] = /^(not enrolled: .*?)(?:; (.*))?$/.exec(reason) ?? [];
  return problem === undefined ? null : { problem, remedy };
}

/** The `cause` of a repair that release 0.7.0 or older has recorded. */
export function repairCauseInText(reason: string): 'deletedFile' | undefined {
  return reason.endsWith('was deleted or replaced while the node ran') ? 'deletedFile' : undefined;
}

/** The member `lost` of a gateway's report, from the sentences that a gateway of release 0.8.0 sends after a restore. */
export function lostNetworksInText(waiting: readonly string[]): AssignedNetwork[] {
  return waiting.flatMap((sentence) => {
    const [, network, bridge, vlan] =
      /^the cluster lacks (\S+) on ([^\s:]+)(?::(\d+))?$/.exec(sentence) ?? [];
    return network && bridge ? { network, bridge, vlan: vlan ? Number(vlan) : undefined } : [];
  });
}
