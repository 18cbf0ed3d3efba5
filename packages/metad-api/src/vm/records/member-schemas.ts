import { SESSION_MODES } from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import { type HostMemberChanges, mapMembers } from '../../client/vm/host-members.ts';
import type { BootFile } from '../../client/vm/managed-hosts.ts';
import type { ShapeOf } from '../../core/routing/schemas.ts';

const MODE = z.enum(SESSION_MODES);

/** Checks each type of plain member of a host in a write. */
export const MEMBER_SCHEMAS = {
  id: z.string().regex(/^\P{C}{1,255}$/u, 'expected 1 to 255 printable characters'),
  text: z.string().regex(/^\P{C}{0,255}$/u, 'expected up to 255 printable characters'),
  switch: z.boolean(),
  session: MODE.nullable(),
};

/** The plain members as the OpenAPI document describes them, in a request or in a response. */
export function describedMembers<Members extends HostMemberChanges>(place: 'request' | 'response') {
  const shape = mapMembers(({ type, description }): z.ZodType => {
    const mode = place === 'request' ? MODE.nullable() : MODE;
    const schema = (type === 'session' ? mode : type === 'switch' ? z.boolean() : z.string()).optional();
    return description ? schema.describe(description) : schema;
  });
  return shape as ShapeOf<Members>;
}

/** The names of boot files in a response. The OpenAPI document allows any string. */
export const FILE_NAMES = z.array(z.string() as z.ZodType<BootFile>);
