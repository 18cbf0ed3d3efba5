import type { GatewayNic } from '@metad/metad-api/client';
import {
  factsOf,
  faultOf,
  labelOf,
  nicReasonOf,
  nicStateOf,
} from '../../../operator-shared/src/gateway-checks.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { Badge, Card, Facts, PageHead, Table } from '../parts/layout.tsx';
import { asSentence, Failure, Loaded, Notice } from '../parts/notice.tsx';
import { MachineLink, Text } from '../parts/text.tsx';
import { LINKS } from '../state/route.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { GATEWAYS_POLL, GatewayBadges } from './gateways-page.tsx';

const MAX_NETWORKS = 500;

export function GatewayPage({ name }: { readonly name: string }) {
  const { client } = useSession();
  const read = useRead(name, (options) => client.gateways.show(name, options), GATEWAYS_POLL);
  return (
    <>
      <PageHead title={name} parent={['Gateways', LINKS.gateways]}>
        {read.value && <GatewayBadges of={read.value} />}
      </PageHead>
      <Loaded read={read}>
        {(gateway) => (
          <>
            <Failure error={read.error} />
            {gateway.problems.map((problem) => {
              const { fault, remedy } = faultOf(gateway, problem);
              return (
                <Notice key={problem.kind} tone="warn" title={`Problem: ${labelOf(problem)}`}>
                  <p>{asSentence(fault)}</p>
                  <p>To repair it, {remedy}.</p>
                </Notice>
              );
            })}
            {gateway.warnings.length > 0 && (
              <Notice tone="info" title="The gateway reports">
                {gateway.warnings.map((note, i) => (
                  <p key={i}>{asSentence(printable(note))}</p>
                ))}
              </Notice>
            )}
            <Card title="Details">
              <Facts rows={factsOf(gateway).map(([label, text]) => [label, <bdi key={label}>{text}</bdi>])} />
            </Card>
            {gateway.nics.length > 0 && (
              <Card title={gateway.state === 'up' ? 'NICs' : 'NICs, as last reported'}>
                <Table
                  label="NICs by VM"
                  heads={['VM', 'MAC address', 'Network', 'Host', 'State', 'Tap', 'Reason']}
                >
                  {gateway.nics.map((nic, i) => (
                    <NicRow key={i} nic={nic} />
                  ))}
                </Table>
              </Card>
            )}
            {gateway.assigned?.[0] && (
              <Card title="Assigned networks">
                <Table label="Networks by bridge" heads={['Network', 'Bridge', 'VLAN']}>
                  {gateway.assigned.slice(0, MAX_NETWORKS).map(({ network, bridge, vlan }, i) => (
                    <tr key={i}>
                      <th scope="row">{network}</th>
                      <td>{bridge}</td>
                      <td>{vlan ?? '–'}</td>
                    </tr>
                  ))}
                </Table>
                {gateway.assigned.length > MAX_NETWORKS && (
                  <footer class="muted">
                    Showing the first {MAX_NETWORKS} of {plural(gateway.assigned.length, 'network')}.{' '}
                    <code>metadctl gateway show</code> lists all.
                  </footer>
                )}
              </Card>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

const TONES = { served: 'good', unserved: 'bad', refused: 'bad', ignored: 'plain' } as const;

function NicRow({ nic }: { readonly nic: GatewayNic }) {
  const { vm, mac, network, host, tap } = nic;
  const state = nicStateOf(nic);
  const cell = (text: string) => (text === '' ? '–' : <Text of={text} />);
  return (
    <tr>
      <th scope="row">{cell(vm)}</th>
      <td>{cell(mac)}</td>
      <td>{cell(network)}</td>
      <td>{host === null ? '–' : <MachineLink of={{ host, address: null, range: null }} />}</td>
      <td>
        <Badge tone={TONES[state]}>{state}</Badge>
      </td>
      <td>{cell(tap)}</td>
      <td class="muted">
        <bdi>{printable(nicReasonOf(nic))}</bdi>
      </td>
    </tr>
  );
}
