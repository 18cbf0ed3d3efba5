import { PORT_HEADER, VERSION_HEADER } from '../http/headers.ts';
import { warningHeaders } from '../http/warning-list.ts';

// Header fields that point out a client's mistake. The status and the body stay as in the original Metad.

/** For a path of the manage API. */
export const WRONG_PORT = [PORT_HEADER, 'metadata'];

export const IGNORED_VERSION = Object.entries(
  warningHeaders([
    `the version in this long poll is not understood, so it waits for at most one second; pass wait=true, and the ${VERSION_HEADER} of the previous response as prev_version (with patch=true, its cursor as base)`,
  ]),
).flat();
