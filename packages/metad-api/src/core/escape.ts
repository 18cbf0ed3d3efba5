/** Returns the `\u` escape of one UTF-16 code unit, which is valid in JSON and in YAML. */
export function escapeCharacter(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
