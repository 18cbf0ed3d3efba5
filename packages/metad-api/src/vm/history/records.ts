import { hash } from 'node:crypto';
import { isAtOrBelow, ROOT } from '@metad/kv-store/internal';
import {
  addressMembers,
  bootPathOf,
  type Exposure,
  fileOwnerOf,
  type HostRecord,
  isFileAtOrBelow,
  ownNetworksOf,
  type ProfileRecord,
  profileNameOf,
  RECORD_KINDS,
  type RecordKind,
} from '@metad/kv-store/internal/vm';
import { unreachable } from '@metad/raft-core';
import { z } from 'zod';
import type { HistoryTree, RecordChange } from '../../client/documents.ts';
import { EXPECTED_NETWORK, NETWORK_NAME } from '../../core/http/client-name.ts';
import { badRequest, type Checked, ok, refuse } from '../../core/http/problem.ts';
import { readRange } from '../../core/http/range.ts';
import { type Document, record, type Scalar } from '../../core/render/document.ts';
import type { WideShapeOf } from '../../core/routing/client-types.ts';
import { CHANGED_VALUES } from '../../extensions/history/changes.ts';
import type { HistoryRecords, RecordScope } from '../../extensions/history/history-records.ts';
import { identityDocument } from '../../vm/identity/host-identity.ts';
import { grantDocument, nextDocument } from '../records/grant-document.ts';

/** The records in the history: hosts, boot files, session modes, ranges, networks and profiles. */
export const HISTORY_RECORDS: HistoryRecords = {
  schema: z
    .array(
      z
        .object({ kind: z.enum(RECORD_KINDS), ...CHANGED_VALUES } satisfies WideShapeOf<RecordChange>)
        .meta({ id: 'RecordChange' }),
    )
    .optional(),
  documentOf: recordDocument,
  select,
  // The history shows only the hash of a boot file. But even that would let the sender guess a password in the file, so
  // the sender must be allowed to read the host's files.
  dataPathOf: (kind, name) => (kind === 'file' ? bootPathOf(fileOwnerOf(name)) : null),
  ownerSince(view, address, version) {
    const binding = view.registry().binding(address);
    return binding !== undefined && binding.since <= version ? binding.host : undefined;
  },
};

const TREE_OF: Readonly<Record<RecordKind, HistoryTree>> = {
  host: 'host',
  file: 'host',
  session: 'host',
  range: 'range',
  network: 'network',
  profile: 'profile',
  tenant: 'host',
  exposure: 'host',
};

function select(tree: HistoryTree | undefined, path: string): Checked<RecordScope> {
  const stored = path === ROOT ? ok(ROOT) : readName(tree, path.slice(1));
  if (stored.type === 'problem') return stored;
  const isWanted = (one: HistoryTree): boolean => (tree === undefined ? path === ROOT : one === tree);
  const prefix = stored.value === ROOT ? '' : stored.value;
  const prefixes = RECORD_KINDS.filter((kind) => isWanted(TREE_OF[kind])).map(
    (kind) => [kind, prefix] as const,
  );
  return ok({
    // The names of the profiles' files are paths.
    prefixes: tree === undefined || tree === 'profile' ? [...prefixes, ['file', ROOT]] : prefixes,
    covers(kind, name) {
      const profile = kind === 'file' ? profileNameOf(fileOwnerOf(name)) : null;
      // Without a tree, the path of a profile covers its boot files too.
      if (profile !== null && tree === undefined && isFileAtOrBelow(name, path)) return true;
      return (
        isWanted(profile === null ? TREE_OF[kind] : 'profile') && isAtOrBelow(profile ?? name, stored.value)
      );
    },
  });
}

/** Returns the stored form of a record's name. */
function readName(tree: HistoryTree | undefined, name: string): Checked<string> {
  if (tree === 'range') return readRange(name);
  if (tree !== 'network' || NETWORK_NAME.test(name)) return ok(name);
  return refuse(badRequest(`${EXPECTED_NETWORK}, not ${JSON.stringify(name)}`));
}

/**
 * Converts the stored text of a record to its document in the history. A boot file may be large or binary, so its
 * document has only a size and a hash.
 */
function recordDocument(kind: RecordKind, text: string): Document {
  switch (kind) {
    case 'host':
      return hostDocument(JSON.parse(text));
    case 'file': {
      const bytes = Buffer.from(text, 'base64');
      return record({ size: bytes.length, sha256: hash('sha256', bytes) });
    }
    case 'session':
    case 'tenant':
      return text;
    case 'exposure': {
      const { paths, unconfirmed }: Exposure = JSON.parse(text);
      return record({ ...paths, ...(unconfirmed && { unconfirmed }) });
    }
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
