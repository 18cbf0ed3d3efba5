import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type Invitation, MAX_INVITATION_BYTES, parseInvitation } from '../invitations/invitation-text.ts';
import { reasonOf } from '../process/reason.ts';
import type { Start } from './node-config.ts';
import { checkFileMode } from './secrets.ts';
import type { SettingsCheck } from './settings-check.ts';

// Detects an invited learner, and checks its settings.

/** The file with an invited learner's private key. Its presence marks the data directory as an invited learner's. */
export const LEARNER_KEY_FILE = 'learner-key';

/**
 * The settings that an invited learner rejects. They would have no effect there, and some are secrets that must not be
 * on an untrusted machine.
 */
const TRUSTED_NODE_SETTINGS = [
  'id',
  'standby',
  'initial_cluster',
  'found', // Allows the node to found (bootstrap) a new cluster.
  'restore',
  'advertise_cluster',
  'advertise_manage',
  'cluster_token',
  'cluster_token_file',
  'manage_token',
  'manage_token_file',
  'tls_ca',
  'tls_cluster',
] as const;

/**
 * Returns how an invited learner starts, or null for any other node. A node is an invited learner if it has an
 * `invitation_file`, or a learner key from an earlier start.
 */
export function chooseInvitedStart(check: SettingsCheck): Start | null {
  const { settings, withOrigin, originOf, fail, warn } = check;
  const { invitation_file: file, data_dir: dataDir } = settings;
  const hasKey = existsSync(join(dataDir, LEARNER_KEY_FILE));
  if (file === null && !hasKey) {
    if (settings.leave_on_stop)
      fail(
        `${withOrigin('leave_on_stop')}: only an invited learner can leave by itself; remove this setting, because this node does not use an invitation (invitation_file) to join its cluster`,
      );
    return null;
  }
  if (!hasKey && existsSync(join(dataDir, 'log.db')))
    fail(`${withOrigin('invitation_file')}: ${dataDir} has the data of another node; use an empty data_dir`);
  // This clause completes the error message below.
  const whyInvited =
    file === null
      ? `${dataDir} is the data directory of an invited learner`
      : `${withOrigin('invitation_file')} makes this node an invited learner`;
  for (const name of TRUSTED_NODE_SETTINGS) {
    if (originOf(name) !== 'default' && settings[name] !== false)
      fail(`${withOrigin(name)}: this setting is not allowed, because ${whyInvited}; remove the setting`);
  }
  // A restart needs no invitation, so its file may be gone, and an invalid one is only a warning.
  const invitationOrError = file === null || (hasKey && !existsSync(file)) ? null : readInvitation(file);
  if (typeof invitationOrError === 'string')
    (hasKey ? warn : fail)(`${withOrigin('invitation_file')}: ${invitationOrError}`);
  const invitation = typeof invitationOrError === 'string' ? null : invitationOrError;
  if (invitation) checkFileMode(check, withOrigin('invitation_file'), file ?? '');
  return {
    type: 'invited',
    invitation,
    addresses: settings.join ?? [],
    leavesOnStop: settings.leave_on_stop,
  };
}

/** Returns the invitation in the file, or an error message. */
function readInvitation(file: string): Invitation | string {
  try {
    const stats = statSync(file);
    if (!stats.isFile() || stats.size > MAX_INVITATION_BYTES)
      return `expected ${file} to be a file of at most ${MAX_INVITATION_BYTES} bytes`;
    return parseInvitation(readFileSync(file, 'utf8'));
  } catch (error) {
    return `cannot read the file: ${reasonOf(error)}`;
  }
}
