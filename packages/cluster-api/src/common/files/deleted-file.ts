/** Follows the name of a file. Health knows the cause of a repair by it. */
export const DELETED = 'was deleted or replaced while the node ran';
