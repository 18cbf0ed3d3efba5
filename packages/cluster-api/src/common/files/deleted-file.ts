/**
 * The text after a file's name in messages about a deleted database file. The tools' health checks recognize this cause
 * of a repair because its reason ends with this text.
 */
export const DELETED = 'was deleted or replaced while the node ran';
