import type { ManageParts } from '../../core/manage/base/common.ts';
import type { RestoreHold } from '../../core/metadata/restore-hold.ts';
import type { Previews } from '../../extensions/history/preview.ts';
import type { Callers } from '../callers/callers.ts';
import type { Networks } from '../networks/networks.ts';
import type { Sessions } from './sessions.ts';

/** What a route needs to find out whether a guest would be admitted, and to preview a change of that. */
export interface SessionRouteParts extends ManageParts {
  readonly networks: Networks;
  readonly callers: Callers;
  readonly sessions: Sessions;
  readonly restoreHold: RestoreHold;
  readonly previews: Previews;
}
