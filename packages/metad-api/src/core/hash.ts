export const FNV_PRIME = 16_777_619;

/** FNV-1a, continued from `start`. */
export function hashOf(text: string, start: number): number {
  let hash = start;
  for (let i = 0; i < text.length; i += 1) hash = Math.imul(hash ^ text.charCodeAt(i), FNV_PRIME);
  return hash;
}
