import { PORT_HEADER } from '../http/headers.ts';
import { warningHeaders } from '../http/warning-list.ts';

// Header fields that point out a client's mistake. The status and the body stay as in the original Metad.

/** For a path of the manage API. */
export const WRONG_PORT = [PORT_HEADER, 'metadata'];

export const IGNORED_VERSION = Object.entries(
  warningHeaders([
    'prev_version is not a valid version number and was ignored, so this long poll can miss changes; pass the X-Metad-Version of the previous response',
  ]),
).flat();
