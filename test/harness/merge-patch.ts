import { Database } from './sqlite.ts';

const jsonPatch = new Database(':memory:').prepare('SELECT json_patch(?, ?) AS merged');

/** Applies a JSON Merge Patch (RFC 7396) with SQLite, an implementation that shares no code with metad. */
export function mergePatch(target: unknown, patch: unknown): unknown {
  const [row] = jsonPatch.all(JSON.stringify(target), JSON.stringify(patch));
  return JSON.parse(Object(row).merged);
}
