import type { Command } from '@metad/kv-store';
import { decodeCommand, isSlowToDecode } from '@metad/kv-store/internal';
import type { Call } from '../../peers/wire/call.ts';

/** The record of one write on this node, from its arrival to its response. All steps share its decoded command. */
export type Proposal = Extract<Call, { type: 'propose' }> & { decoded?: Command };

/** Decodes the command at most once. Returns null if that would block the thread for too long. */
export function commandOf(proposal: Proposal): Command | null {
  if (proposal.decoded === undefined && !isSlowToDecode(proposal.command))
    proposal.decoded = decodeCommand(proposal.command);
  return proposal.decoded ?? null;
}
