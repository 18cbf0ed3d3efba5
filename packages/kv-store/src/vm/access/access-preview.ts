import type { Setting } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import type { StateView } from '../../state/state-view.ts';
import { SESSION_SETTINGS, SESSION_STAMP_SETTING } from '../commands/registry.ts';
import type { AccessChange } from './version-effects.ts';

/** What a write would do to the access of guests. */
export interface AccessPreview {
  /** The changes of who may read what. */
  readonly access: readonly AccessChange[];
  /**
   * All settings of session tokens after the write, if any of them changes. Commands on hosts can change them, and
   * `RowsPreview.changes` never lists settings.
   */
  readonly sessionSettings?: readonly Setting[];
}

/** Call it before the write is applied. Call its result afterwards, with the version that the write has created. */
export function beginAccessPreview(view: StateView): (version: Version) => AccessPreview {
  const sessionStamp = view.setting(SESSION_STAMP_SETTING);
  return (version) => {
    const access = [...view.effects().accessChanges(version)].filter((one) => one !== undefined);
    if (view.setting(SESSION_STAMP_SETTING) === sessionStamp) return { access };
    return { access, sessionSettings: view.settings(SESSION_SETTINGS) };
  };
}
