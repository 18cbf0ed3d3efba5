import type { Version } from '@metad/kv-store';
import type { Sender } from '../http/api-request.ts';
import type { Problem } from '../http/problem.ts';
import type { Caller } from '../view/caller.ts';

/** Why a permit has ended. `handover`: the guest has lost the address, or the request now identifies another client. */
export type PermitEnd = 'tokenNeeded' | 'handover';

/** The right of an admitted read to receive its response. The permit is checked again before each response or event. */
export interface ReadPermit {
  /** The last version at which the permit is known to have been valid. */
  readonly validAt: Version;
}

export interface PermitHolder {
  /** Called once, when the permit has ended. Must not throw. */
  withdraw(end: PermitEnd): void;
}

/** Authorizes reads. Implemented by `vm/sessions`. The core passes back only permits that `admit` has returned. */
export interface PermitIssuer {
  /** The errors for a read that gets no permit, and for a read whose permit ends with `tokenNeeded`. */
  readonly problems: { readonly refused: Problem; readonly ended: Problem };
  admit(request: Sender, caller: Caller): ReadPermit | null;
  /** From now on, the permit ends when its address gets another owner. */
  follow(permit: ReadPermit): void;
  findEnd(permit: ReadPermit): PermitEnd | null;
  /** Returns the current version if a new request of this sender would certainly see no data, and null otherwise. */
  findVersionWithoutData(request: Sender): Version | null;
}

/** Notifies the holder of an open request as soon as its permit ends. */
export interface PermitWatch {
  add(permit: ReadPermit, holder: PermitHolder): void;
  delete(permit: ReadPermit): void;
}
