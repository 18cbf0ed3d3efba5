import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { serveBucket } from '../harness/s3.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { install } from './debian.ts';
import { commandsIn } from './document.ts';
import { Cluster, PROGRAMS, prepareFolder } from './kubernetes/cluster.ts';
import { machineSettings } from './kubernetes/isolation.ts';
import { GATEWAY, LAST_ADDRESS_FILE, NODE } from './kubernetes/node.ts';
import { addMachine, addUnusedVolumes } from './kubernetes/objects.ts';
import { needs } from './needs.ts';
import { RELAY_URL } from './relay.ts';
import { ROOT } from './shell.ts';

const PAGE = 'docs/operations/kubernetes.md';
const LIMIT_MS = 5 * 60_000;
/** OpenShift gives a pod such ids. The learners run with them. */
const ASSIGNED_IDS = '{runAsUser: 1000710000, runAsGroup: 0, fsGroup: 1000710000}';

// One story: each test continues with the cluster of the one before it.
describe('the page on Kubernetes', await needs(...PROGRAMS), () => {
  let folder: string;
  let cluster: Cluster;
  let hasFailed = false;
  const settingsBefore = machineSettings();

  const run = async (script: string): Promise<string> => (await cluster.run(script)).trim();
  const follow = (heading: string): Promise<string> =>
    run(
      commandsIn(PAGE, heading)
        .join('')
        .replace('guests:\n', 'voters: {minMachines: 1}\n$&')
        .replace('--remove-after 15m', '--remove-after 20s')
        .replace('https://s3.example.com', `${RELAY_URL} --from-literal HTTP_PROXY=http://${GATEWAY}:8888`)
        .replace('s3://backups/', 's3://bucket/')
        .replace('--timeout 2m', '--timeout 5s')
        .replace('{secret: metad-learners}', `{secret: metad-learners, podSecurityContext: ${ASSIGNED_IDS}}`),
    );
  const until = (script: string, output: string): Promise<boolean> =>
    waitUntil(
      async () => {
        expect(await run(`sleep 1; ${script}`)).toBe(output);
        return true;
      },
      script,
      LIMIT_MS,
    );

  const METADCTL = 'kubectl exec metad-1 -- metadctl';
  const UPGRADE = 'helm upgrade metad examples/helm --values my-values.yaml';
  const CURL = 'ip netns exec guest curl --silent --max-time 15';
  const READ = `${CURL} http://10.0.9.9/self/node/role`;
  const pods = (component: string, path: string): string =>
    `kubectl get pods --selector app.kubernetes.io/component=${component} -o jsonpath='{.items[*].${path}}'`;
  const ready = (component: string): string => pods(component, 'status.containerStatuses[0].ready');
  const VOTER_LOGS = 'kubectl logs --selector app.kubernetes.io/component=voter --tail -1';

  async function members(): Promise<{ id: number; address: string; voter: boolean; connected: boolean }[]> {
    return JSON.parse(await run(`${METADCTL} status -o json`)).members;
  }

  /** Waits until the pods are ready, and the members are exactly these pods. */
  async function untilMembers({
    voters = 3,
    learners,
  }: {
    voters?: number;
    learners: number;
  }): Promise<void> {
    await until(ready('voter'), Array(voters).fill(true).join(' '));
    await until(ready('learner'), Array(learners).fill(true).join(' '));
    await waitUntil(
      async () => {
        const names = await run('kubectl get pods --no-headers -o custom-columns=:metadata.name');
        const found = (await members()).map(({ address, voter, connected }) =>
          [address.split(/[.@]/)[0], voter, connected].join(),
        );
        const expected = names.split('\n').map((name) => [name, !name.includes('learners'), true].join());
        expect(found.sort()).toEqual(expected.sort());
        return true;
      },
      'the members',
      LIMIT_MS,
    );
  }

  beforeAll(async () => {
    // Not in /tmp, which often allows no device files.
    folder = mkdtempSync('/var/tmp/metad-helm-');
    const [image = ''] = /(?<=^image: ).*/m.exec(readFileSync(join(ROOT, PAGE), 'utf8')) ?? [];
    await prepareFolder(folder, [image, 'docker.io/library/metad:next']);
    symlinkSync(join(ROOT, 'examples'), join(folder, 'examples'));
    cluster = await Cluster.start(folder);
  });

  beforeEach(({ onTestFailed }) => {
    if (hasFailed) throw new Error('an earlier step has failed');
    onTestFailed(async () => {
      console.log(await cluster.logs());
      hasFailed = true;
    });
  });

  afterAll(async () => {
    await cluster?.stop();
    rmSync(folder, { recursive: true });
    expect(machineSettings(), 'the settings of this machine').toEqual(settingsBefore);
  });

  test('the scheduler puts no two voters on one machine, also in a drain, unless minMachines allows it', async () => {
    const kubectl = 'kubectl --namespace spread';
    const helm = `helm upgrade --install metad examples/helm --namespace spread --create-namespace \\
      --set image=metad,voters.nodeSelector.kubelet=none,voters.storageClass=anywhere`;
    const placed = `${kubectl} get pods -o jsonpath='{range .items[*]}{.spec.nodeName}{.status.conditions[0].reason}{"\\n"}{end}' | sort | xargs`;
    const removePods = `${kubectl} delete pods --force --wait=false`;
    await run(`${['a', 'b', 'c', 'control'].map(addMachine).join('')}
      kubectl taint node control node-role.kubernetes.io/control-plane:NoSchedule
      ${addUnusedVolumes(3)}
      ${helm}`);
    await until(placed, 'a b c');
    // A controller that does not run here adds this taint to a cordoned node.
    const cordon = 'kubectl taint node c node.kubernetes.io/unschedulable:NoSchedule';
    await run(`${cordon}; ${removePods} --field-selector spec.nodeName=c`);
    await until(`${placed} | grep -o Unschedulable`, 'Unschedulable');
    await run(`${cordon}-`);
    await until(placed, 'a b c');

    await run(`kubectl delete node b c; ${helm} --set voters.minMachines=1`);
    await until(
      `${removePods} --selector "controller-revision-hash!=$(${kubectl} get statefulset metad -o jsonpath='{.status.updateRevision}')" > /dev/null; ${placed}`,
      'a a a',
    );
    await run(`helm uninstall metad --namespace spread; ${removePods} --all; kubectl delete node a control`);
  });

  test('voters start in a namespace that enforces "restricted"', async () => {
    await follow('## Start a cluster');
    await untilMembers({ learners: 0 });
    await expect(run('kubectl run unrestricted --image metad')).rejects.toThrow('violates PodSecurity');
    const status = await run('cat /proc/$(process_of metad-1)/status');
    for (const line of ['Uid:\t65532\t', 'CapBnd:\t0000000000000000', 'NoNewPrivs:\t1', 'Seccomp:\t2'])
      expect(status).toContain(line);
    expect(await run(VOTER_LOGS)).not.toContain('chmod');
    expect(await run('kubectl describe secret metad-voters')).not.toContain('ca.key');
  });

  test('the API server accepts the other values too', async () => {
    const place = {
      nodeSelector: { disk: 'ssd' },
      tolerations: [{ operator: 'Exists' }],
      priorityClassName: 'urgent',
      podAnnotations: { scrape: 'yes' },
      podSecurityContext: { supplementalGroups: [4242] },
      securityContext: { runAsUser: 4343 },
    };
    const term = { topologyKey: 'rack', labelSelector: {} };
    const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
    const values = {
      image: 'metad',
      imagePullSecrets: ['registry'],
      platformAssignsIds: true,
      guests: {
        type: 'LoadBalancer',
        port: 8080,
        annotations: { internal: 'true' },
        nodePort: 30080,
        loadBalancerSourceRanges: ['10.7.0.0/16'],
      },
      voters: { ...place, affinity, count: 7, storageClass: 'fast' },
      learners: { ...place, affinity, secret: 'invitation' },
    };
    const accepted = await run(`
      helm template other examples/helm --values - <<< '${JSON.stringify(values)}' |
        kubectl create --dry-run=server --warnings-as-errors -f - -o json`);
    for (const text of ['"ssd"', '"Exists"', '"rack"', '"registry"', '"internal"', '"fast"', '7=other-7.'])
      expect(accepted).toContain(text);
    for (const text of ['"nodePort": 30080', '"10.7.0.0/16"']) expect(accepted).toContain(text);
    for (const text of ['"urgent"', '"scrape"', ' 4242\n', '"runAsUser": 4343'])
      expect(accepted.split(text), `${text} for both roles`).toHaveLength(3);
  });

  test("the Service keeps a guest's address, and would not with the default policy", async () => {
    const policy = (name: string): string =>
      `kubectl patch service metad --field-manager helm -p '{"spec": {"externalTrafficPolicy": "${name}"}}'`;
    await run(
      `kubectl patch service metad --subresource status -p '{"status": {"loadBalancer": {"ingress": [{"ip": "10.0.9.9"}]}}}'`,
    );
    await until(READ, 'web');
    await run(policy('Cluster'));
    await until(READ, 'Not found');
    expect(await run(`${METADCTL} requests --unknown`)).toContain(GATEWAY);
    await run(policy('Local'));
    await until(READ, 'web');
  });

  test('learners go from 1 to 5 to 1, and an upgrade keeps their number', async () => {
    await follow('## Add learners');
    await untilMembers({ learners: 1 });
    await run('kubectl scale deployment/metad-learners --replicas 5');
    await untilMembers({ learners: 5 });
    await run(`${UPGRADE} --set guests.annotations.changed=yes`);
    expect(await run("kubectl get deployment/metad-learners -o jsonpath='{.spec.replicas}'")).toBe('5');
    await run('kubectl scale deployment/metad-learners --replicas 1');
    await untilMembers({ learners: 1 });
    expect(await run(`${VOTER_LOGS} | grep -oP '"event":"\\K(left|absent)' | xargs`)).toBe(
      'left left left left',
    );
  });

  test('a learner runs with the ids that it is given', async () => {
    const pod = await run(pods('learner', 'metadata.name'));
    expect(await run(`ps -o uid:10=,gid:1= $(process_of ${pod})`)).toBe('1000710000 0');
  });

  test('a killed container is the same learner afterwards, and a lost pod is removed', async () => {
    const before = await members();
    const pod = await run(pods('learner', 'metadata.name'));
    await run(`kill -KILL $(process_of ${pod})`);
    await until(pods('learner', 'status.containerStatuses[0].restartCount'), '1');
    await untilMembers({ learners: 1 });
    expect((await members()).map(({ id }) => id)).toEqual(before.map(({ id }) => id));

    await run(`switch_off ${pod}; kubectl delete pod ${pod} --force --grace-period 0`);
    await untilMembers({ learners: 1 });
    expect(await run(`${VOTER_LOGS} | grep -c '"event":"absent"'`)).toBe('1');
  });

  test('a deleted voter serves for longer than a load balancer needs to notice', async () => {
    const address = await run('address_of metad-3');
    const serving = `kubectl get endpointslices --selector kubernetes.io/service-name=metad \\
      -o jsonpath='{.items[*].endpoints[?(@.addresses[0]=="${address}")].conditions.serving}'`;
    const seconds = await run(`
      kubectl delete pod metad-3 --wait=false > /dev/null
      SECONDS=0
      while [ "$(${serving})" = true ] && ${CURL} --fail -o /dev/null http://${address}:8080/self; do sleep 1; done
      echo $SECONDS`);
    // Three health checks of 8 seconds.
    expect(Number(seconds)).toBeGreaterThan(24);
    await untilMembers({ learners: 1 });
  });

  test('a rolling upgrade fails no write and no read, and keeps the number that an autoscaler set', async () => {
    const [autoscale = ''] = /kubectl autoscale .*/.exec(readFileSync(join(ROOT, PAGE), 'utf8')) ?? [];
    await run(autoscale);
    await untilMembers({ learners: 2 });
    await run(`
      kubectl delete hpa metad-learners
      kubectl create secret generic neutron --from-literal secret=$(openssl rand -hex 32)
      sed -i 's/^image: .*/image: metad:next/' my-values.yaml
      sed -i 's/^guests:/&\\n  preStopSeconds: 1/' my-values.yaml # the later tests need not wait
      echo 'extraSecret: neutron' >> my-values.yaml
      echo 'settings: {neutron_secret_file: /etc/metad/extra/secret, max_leaves: 1000000, xff: true}' >> my-values.yaml`);
    // Each request has a new connection through a Service, and is never repeated.
    const requests = run(`
      manage=metad-manage.metad.svc:9611
      address=$(kubectl get service metad-manage -o jsonpath='{.spec.clusterIP}')
      for ((n = 0; ; n++)); do
        ${CURL} --resolve $manage:$address --cacert pki/ca.crt -H "Authorization: Bearer $(cat pki/manage-token)" \\
          -X PUT -d $n -o /dev/null -w '%{http_code} ' https://$manage/v1/data/writes/$n || true
        ${READ} || true
        echo
        if [ -e upgraded ]; then break; fi
        sleep 0.1
      done`);
    try {
      await follow('## Upgrade');
    } finally {
      await run('touch upgraded');
    }
    const results = (await requests).split('\n');
    console.log(`${results.length} writes and reads`);
    expect(results.filter((result) => result !== '200 web')).toEqual([]);
    expect((await run(`${METADCTL} list /writes`)).split('\n')).toHaveLength(results.length);
    expect(await run(pods('voter', 'spec.containers[0].image'))).toBe('metad:next metad:next metad:next');
    expect(await run('ps -o args= $(process_of metad-1)')).toContain(
      '--max_leaves=1000000 --neutron_secret_file=/etc/metad/extra/secret --xff=true',
    );
    await untilMembers({ learners: 2 });
    await run('kubectl scale deployment/metad-learners --replicas 1');
    await untilMembers({ learners: 1 });
  });

  test("all pods restart at once, and each voter gets another's address", async () => {
    const addresses = async (): Promise<string[]> => (await run(pods('voter', 'status.podIP'))).split(' ');
    const [first = '', ...others] = await addresses();
    const rotated = [...others, first];
    await run(`kubectl cordon ${NODE}; kubectl delete pods --all`);
    for (const [i, address] of rotated.entries()) {
      const name = `metad-${i + 1}`;
      const binding = { apiVersion: 'v1', kind: 'Binding', metadata: { name }, target: { name: NODE } };
      await run(`
        printf ${address.replace(/\d+$/, (last) => `${Number(last) - 1}`)} > ${LAST_ADDRESS_FILE}
        kubectl wait pod/${name} --for create
        kubectl create -f - <<< '${JSON.stringify(binding)}'
        kubectl wait pod/${name} --for jsonpath='{.status.podIP}' --timeout 5m`);
    }
    await run(`kubectl uncordon ${NODE}`);
    await untilMembers({ learners: 1 });
    expect(await addresses()).toEqual(rotated);
    await run(`${METADCTL} put /nodes/web-1/role db`);
    await until(READ, 'db');
  });

  test('without a quorum a learner serves guests only with serveStale', async () => {
    const cut = `nft 'table ip cut { chain forward { type filter hook forward priority 0; tcp dport 21001 drop; }; }'`;
    const rollOut = 'kubectl rollout status deployment/metad-learners';
    await run(cut);
    await until(ready('learner'), 'false');
    await run(`nft delete table ip cut; ${UPGRADE} --set learners.serveStale=true; ${rollOut}`);
    await untilMembers({ learners: 1 });

    await run(cut);
    await until(ready('voter'), 'false false false');
    await until(`${READ} -w ' %header{x-metad-stale}'`, 'db true');
    expect(await run(ready('learner'))).toBe('true');
    await run('nft delete table ip cut');
    await untilMembers({ learners: 1 });
    expect(await run(pods('voter', 'status.containerStatuses[0].restartCount'))).toBe('0 0 0');
  });

  test('a changed Secret gives running voters a new certificate and a new token', async () => {
    const processes = 'for node in 1 2 3; do process_of metad-$node; done';
    const before = await run(processes);
    const serial = await run(`
      metadctl cert node --dir pki --id 2 --address metad-2.metad-voters.metad.svc,metad-manage.metad.svc --force >&2
      openssl rand -hex 32 | tee new-token >> pki/manage-token
      kubectl create secret generic metad-voters $(printf -- '--from-file=%s ' pki/ca.crt pki/node-* pki/*-token) \\
        --dry-run=client -o yaml | kubectl replace -f - >&2
      openssl x509 -noout -serial -in pki/node-2.crt`);
    await until('openssl s_client -connect $(address_of metad-2):9611 | openssl x509 -noout -serial', serial);
    await until(
      `for node in 1 2 3; do
        ${CURL} --connect-to ::$(address_of metad-$node) --cacert pki/ca.crt -H "Authorization: Bearer $(cat new-token)" \\
          -o /dev/null -w '%{http_code} ' https://metad-manage.metad.svc:9611/v1/data/nodes
      done`,
      '200 200 200',
    );
    await untilMembers({ learners: 1 });
    expect(await run(processes)).toBe(before);
  });

  test('a drain can evict only one voter at a time', async () => {
    const evict = (name: string): Promise<string> =>
      run(`kubectl create --raw /api/v1/namespaces/metad/pods/${name}/eviction -f - \\
        <<< '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "${name}"}}'`);
    const allowed = "kubectl get pdb metad-voters -o jsonpath='{.status.disruptionsAllowed}'";
    const uids = pods('voter', 'metadata.uid');
    await until(allowed, '1');
    const [, old] = (await run(uids)).split(' ');
    await evict('metad-2');
    await expect(evict('metad-3')).rejects.toThrow("violate the pod's disruption budget");
    await until(`${uids} | grep -c ${old} || true`, '0');
    await untilMembers({ learners: 1 });
  });

  test('a voter that lost its machine and its volume is replaced', async () => {
    const claim = "kubectl get pvc data-metad-3 -o jsonpath='{.metadata.uid}'";
    const before = await run(claim);
    await run('switch_off metad-3');
    await follow('## Replace a voter that lost its volume');
    await untilMembers({ learners: 1 });
    expect(await run(claim)).not.toBe(before);
    expect(await run(`${CURL} http://$(address_of metad-3):8080/self/node/role`)).toBe('db');
  });

  test('voters go from 3 to 5 to 3', async () => {
    const rollOut = 'kubectl rollout status statefulset/metad';
    await run(`
      for node in 4 5; do metadctl cert node --dir pki --id $node --address metad-$node.metad-voters.metad.svc; done
      kubectl delete secret metad-voters
      kubectl create secret generic metad-voters $(printf -- '--from-file=%s ' pki/ca.crt pki/node-* pki/*-token)
      ${UPGRADE} --set voters.count=5
      for node in 4 5; do
        until ${METADCTL} member add $node metad-$node.metad-voters.metad.svc:21001; do sleep 5; done
      done
      ${rollOut}`);
    await untilMembers({ voters: 5, learners: 1 });
    await run(`${METADCTL} member remove 5; ${METADCTL} member remove 4; ${UPGRADE}; ${rollOut}`);
    await untilMembers({ learners: 1 });
  });

  test('a backup is restored', async () => {
    // These values have `voters` already.
    const [backUp, restore, confirm] = commandsIn(PAGE, '## Back up and restore').map((script) =>
      script.replace(/echo 'voters: \{(.*)\}' >>/, "sed -i 's/^voters: {/&$1, /'"),
    );
    await run(`${backUp} ${METADCTL} put /nodes/web-1/role lost`);
    await until(READ, 'lost');
    await run(`${restore} kubectl delete secret metad-learners`);
    await run(`${confirm}`.replace('-it ', '').replace('confirm-restore', '$& --yes'));
    const [invite] = commandsIn(PAGE, '## Add learners').join('').split('echo');
    await run(`${invite} kubectl rollout restart deployment/metad-learners`);
    await untilMembers({ learners: 1 });
    await until(READ, 'db');
  });

  test('a job stores an encrypted backup through a proxy, and the next one of the schedule skips', async () => {
    await install('tinyproxy-bin');
    const bucket = await serveBucket(join(folder, 'bucket.sock'));
    try {
      // The bucket is on the node's loopback, which pods reach only through the proxy.
      await run(`
        node ${import.meta.dirname}/relay.ts bucket.sock &> logs/relay &
        printf 'Listen ${GATEWAY}\\nPort 8888\\n' > tinyproxy.conf
        tinyproxy -d -c tinyproxy.conf &> logs/tinyproxy &
        until ss -Htl | grep -cE ':(8333|8888) ' | grep -x 2; do sleep 1; done`);
      await follow('## Back up to a bucket');
      await run(`${UPGRADE} --set backups.schedule='* * * * *'`);
      await until(
        "kubectl logs $(kubectl get jobs -o name | grep metad-backup | sed -n 1p) | grep -o '^skipped'",
        'skipped',
      );
      expect(await run(`${METADCTL} status`)).toMatch(/last backup: .* ago, version \d+, encrypted/);
      expect(bucket.objects.size).toBe(1);
      for (const object of bucket.objects.values()) writeFileSync(join(folder, 'object'), object);
      expect(await run('age -d -i backup.key object > metad.backup; metadctl verify metad.backup')).toContain(
        'is intact',
      );
    } finally {
      bucket.close();
    }
  });
});
