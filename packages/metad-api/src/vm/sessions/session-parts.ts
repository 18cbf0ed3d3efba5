import type { ManageParts } from '../../core/manage/base/common.ts';
import type { RestoreHold } from '../../core/metadata/restore-hold.ts';
import type { Callers } from '../callers/callers.ts';
import type { Networks } from '../networks/networks.ts';
import type { Sessions } from './sessions.ts';

/** What a route needs to find out whether a guest would be admitted. */
export interface SessionRouteParts extends ManageParts {
  readonly networks: Networks;
  readonly callers: Callers;
  readonly sessions: Sessions;
  readonly restoreHold: RestoreHold;
}
