import { hash } from 'node:crypto';
import {
  addressMembers,
  type HostRecord,
  ownNetworksOf,
  type ProfileRecord,
  type RecordKind,
} from '@metad/kv-store/internal/vm';
import { unreachable } from '@metad/raft-core';
import { type Document, record, type Scalar } from '../../core/render/document.ts';
import { grantDocument, nextDocument } from '../../core/render/grant-document.ts';
import { identityDocument } from '../../vm/identity/host-identity.ts';

/**
 * Converts the stored text of a record to its document in the history. A boot file may be large or binary, so its
 * document has only a size and a hash.
 */
export function recordDocument(kind: RecordKind, text: string): Document {
  switch (kind) {
    case 'host':
      return hostDocument(JSON.parse(text));
    case 'file': {
      const bytes = Buffer.from(text, 'base64');
      return record({ size: bytes.length, sha256: hash('sha256', bytes) });
    }
    case 'session':
      return text;
    case 'range':
      return record(grantDocument(JSON.parse(text)));
    case 'network':
      return record(JSON.parse(text) as Record<string, Scalar | string[]>);
    case 'profile': {
      const { tenant, merge }: ProfileRecord = JSON.parse(text);
      return record({ ...(tenant !== '' && { tenant }), ...(merge && { merge }) });
    }
    default:
      return unreachable(kind);
  }
}

/**
 * Leaves out the mappings and rules of the host's addresses, which the history lists as separate changes. Only a host
 * without addresses has a mapping and rules in its record: `parked`, for its next address.
 */
function hostDocument(host: HostRecord): Document {
  const { id, instanceId, tenant, identity, addresses, parked } = host;
  return record({
    id,
    instanceId,
    ...(tenant === '' ? {} : { tenant }),
    ...(host.merge && { merge: true }),
    ...(identity && { identity: identityDocument(identity) }),
    ...(host.enrolled && { enrolled: record(host.enrolled) }),
    ...addressMembers(addresses),
    networks: ownNetworksOf(host),
    ...(host.profiles && { profiles: host.profiles }),
    ...(parked === null ? {} : grantDocument(parked)),
    ...nextDocument(host, parked),
  });
}
