import { PORT_HEADER, VERSION_HEADER } from '../http/headers.ts';
import { warningHeaders } from '../http/warning-list.ts';

// Header fields that point out a client's mistake. The status and the body stay as in the original Metad.

/** For a path of the manage API. */
export const WRONG_PORT = [PORT_HEADER, 'metadata'];

export const IGNORED_VERSION = ignoredVersionIn('prev_version');
export const IGNORED_VERSION_HEADER = ignoredVersionIn(`the request header ${VERSION_HEADER}`);

function ignoredVersionIn(place: string): string[] {
  const warning = `${place} is not a valid version number and was ignored, so this long poll can miss changes; pass the ${VERSION_HEADER} of the previous response`;
  return Object.entries(warningHeaders([warning])).flat();
}
