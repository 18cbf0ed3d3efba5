import { isReadDamage } from '@metad/kv-store/internal';

/**
 * For a listener or a timer that serves many clients, so that the damaged row of one does not end the work for the others.
 * Returns undefined for such a row. The client's own next request reports the damage.
 */
export function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!isReadDamage(error)) throw error;
    return undefined;
  }
}
