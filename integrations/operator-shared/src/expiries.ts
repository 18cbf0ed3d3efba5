import type { Expiry } from '@metad/metad-api/client';
import { type ClusterView, listNodes } from './cluster-view.ts';
import type { Fault } from './member-checks.ts';
import { formatSpan, printable } from './text.ts';

/** Words the warning for one kind of expiry. `when` is like `expires in 3d`. `nodes` lists the nodes that report it. */
type Wording = (expiry: { readonly name: string; readonly when: string; readonly nodes: string }) => Fault;

const WORDINGS: Readonly<Record<Expiry['kind'], Wording>> = {
  certificate: ({ name, when, nodes }) => ({
    fault: `${nodes}: the certificate in ${name} ${when}`,
    remedy: name.startsWith('tls_cert')
      ? 'run metadctl cluster renew. If metad was not installed from a package, create a certificate with metadctl cert node --force and copy it to the node'
      : 'create a new certificate, and copy it to the node. No restart is needed',
  }),
  authority: ({ name, when, nodes }) => ({
    fault: `${nodes}: the certificate authority ${name} ${when}, which invalidates every certificate that it has signed`,
    remedy:
      'rotate the authority, as described in docs/operations/certificates.md. If no certificate from this authority is still in use, remove the authority from tls_ca',
  }),
  invitation: ({ name, when }) => ({
    fault: `the invitation ${name} ${when}; after that no learner can use it to join or rejoin the cluster`,
    remedy: `give the learners that use it a new invitation from metadctl member invite, then run metadctl invitation revoke ${name}`,
  }),
  credential: ({ name, when }) => {
    const gateway = /^gateway (.+)/.exec(name)?.[1];
    if (gateway !== undefined)
      return {
        fault: `the key of the gateway ${gateway} ${when}; after that its VMs get no metadata`,
        remedy: `install a new configuration file from metadctl gateway add ${gateway}, with the same --network and --managed-bridges as before. If the gateway is no longer needed, run metadctl gateway remove ${gateway}`,
      };
    return {
      fault: `the credential ${name} ${when}`,
      remedy: `give its user a new token from metadctl token create ${name}. If the credential is no longer needed, run metadctl token revoke ${name}`,
    };
  },
};

/**
 * Returns one fault for each certificate, authority, invitation and credential that expires soon or has expired, the
 * most urgent first. The nodes decide which expiries are due.
 */
export function findExpiryFaults({ asked, leader, members }: ClusterView): Fault[] {
  const statuses = members.flatMap(({ status }) => status ?? []);
  // Invitations and credentials are taken from one node only, if possible the leader. A member that lags may still
  // report one that was replaced.
  const source = leader ?? asked;
  const reported = statuses.flatMap(({ id, expiries }) =>
    expiries
      .filter(({ kind }) => kind === 'certificate' || kind === 'authority' || id === source.id)
      .map((expiry) => ({ ...expiry, id })),
  );
  reported.sort((a, b) => a.left_ms - b.left_ms);
  // Nodes share their authority, but each has its own certificate.
  const groups = Map.groupBy(
    reported,
    ({ kind, name, id }) => `${kind} ${name} ${kind === 'certificate' && id}`,
  );
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined || !Object.hasOwn(WORDINGS, first.kind)) return [];
    const span = formatSpan(Math.abs(first.left_ms));
    return WORDINGS[first.kind]({
      name: printable(first.name),
      when: first.left_ms > 0 ? `expires in ${span}` : `expired ${span} ago`,
      nodes: listNodes(group.toSorted((a, b) => a.id - b.id)),
    });
  });
}
