import type { Setting } from '@metad/kv-store';
import { KEPT_SESSIONS_LEVEL } from '@metad/kv-store/internal';
import { restoredIssuerSettings } from '@metad/kv-store/internal/vm';
import { restoredGatewayKeys, restoredSessionSettings } from '@metad/metad-api/internal/vm';

const SESSIONS_DROPPED =
  `session tokens are no longer required from guests, because this backup is from before feature level ${KEPT_SESSIONS_LEVEL}; ` +
  'to keep requiring them, restore the backup with metadctl restore --keep-sessions';

/** Returns the settings for VMs that a restored cluster takes over from those of the backup. */
export function restoredVmSettings(before: readonly Setting[]): Setting[] {
  return [
    ...restoredSessionSettings(before),
    ...restoredIssuerSettings(before),
    ...restoredGatewayKeys(before),
  ];
}

/** Returns the warning for a restore that takes over none of these settings, or null if that weakens no protection. */
export function droppedSettingsWarning(before: readonly Setting[]): string | null {
  return restoredSessionSettings(before).some(([, mode]) => mode === 'required') ? SESSIONS_DROPPED : null;
}
