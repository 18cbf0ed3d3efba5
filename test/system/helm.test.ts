import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { serveBucket } from '../harness/s3.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { skipFor } from '../skips.ts';
import { commandsIn } from './document.ts';
import { unpackImage } from './image.ts';
import { BUCKET_SOCKET, DEAD } from './kubernetes/api.ts';
import { Cluster, PROGRAMS } from './kubernetes/cluster.ts';
import { addMachine, START_SCHEDULER, STOP_SCHEDULER } from './kubernetes/scheduler.ts';
import { RELAY_URL } from './relay.ts';
import { ROOT, sh } from './shell.ts';

const CHART = join(ROOT, 'examples/helm');
const PAGE = 'docs/operations/kubernetes.md';
const LIMIT_MS = 5 * 60_000;
/** OpenShift gives a pod such ids. The learners run with them. */
const ASSIGNED_IDS = '{runAsUser: 1000710000, runAsGroup: 0, fsGroup: 1000710000}';

async function needs(...programs: readonly string[]): Promise<ReturnType<typeof skipFor>> {
  const missing = await sh(
    'for name; do command -v $name > /dev/null || echo -n "$name "; done',
    ...programs,
  );
  return skipFor(missing === '' ? null : `not on the PATH, but in conda-forge: ${missing.trim()}`);
}

describe('the chart', await needs('helm'), () => {
  test.each(['image=metad', 'image=metad,learners.secret=a,guests.type=NodePort'])(
    'passes helm lint with %s',
    async (values) => {
      expect(await sh(`helm lint --strict ${CHART} --set ${values}`)).toContain('0 chart(s) failed');
    },
  );

  test.each([
    ['image=', /image: name the image/],
    ['voters.count=4', /voters.count.*must be one of.* 3, 5, 7/],
    ['voters.storage=10', /voters.storage/],
    ['voters.directory=../x', /voters.directory/],
    ['guests.type=ExternalName', /guests.type.*must be one of/],
    ['guests.nodePort=30080', /guests.nodePort needs guests.type/],
    ['guests.loadBalancerSourceRanges[0]=10.0.0.0/8', /loadBalancerSourceRanges needs guests.type/],
    ['guests.type=LoadBalancer,guests.loadBalancerSourceRanges[0]=10.0.0.1', /loadBalancerSourceRanges/],
    ['guests.preStopSeconds=30s', /guests.preStopSeconds/],
    ['voters.minMachines=0', /voters.minMachines/],
    ['backups.target=s3://a/b', /backups.recipients: name at least one/],
    ['backups.target=/backups/', /backups.target/],
    ['backups.keep=0', /backups.keep/],
    ['learners.replicas=5', /learners.*replicas.* not allowed/],
    ['learners.secret=metad-voters', /learners must not get the keys of the voters/],
    ['learners.secret=a,extraSecret=metad-voters', /learners must not get the keys of the voters/],
    ['settings.manage_token=secret', /settings.manage_token: a secret must not be a value/],
    ['settings.manage-token=secret', /manage-token/],
    ['settings.found=true', /settings.found: the chart decides/],
    ['settings.advertise_cluster=10.0.0.1:21001', /settings.advertise_cluster: the chart decides/],
  ])('refuses %s', async (value, message) => {
    const output = await sh(`! helm template ${CHART} --set image=metad --set ${value} 2>&1`);
    expect(output).toMatch(message);
  });

  /** The pods of the learners and of the voters. */
  async function podsWith(values: string) {
    const manifests = await sh(`helm template ${CHART} --set image=metad,learners.secret=a,${values}`);
    const pods = parseAllDocuments(manifests).flatMap((one) => one.toJS().spec.template?.spec ?? []);
    expect(pods).toHaveLength(2);
    return pods;
  }

  test.each([
    ['guests.type=ClusterIP', undefined, 60],
    ['guests.type=LoadBalancer', 30, 90],
    ['guests.type=LoadBalancer,guests.preStopSeconds=0', undefined, 60],
    ['guests.type=NodePort,guests.preStopSeconds=120', 120, 180],
  ])('with %s, a deleted pod has time to serve and to stop', async (values, hook, grace) => {
    for (const { containers, terminationGracePeriodSeconds } of await podsWith(values))
      expect([containers[0].lifecycle?.preStop.sleep.seconds, terminationGracePeriodSeconds]).toEqual([
        hook,
        grace,
      ]);
  });

  test('can leave the ids to the platform', async () => {
    const pods = await podsWith('platformAssignsIds=true');
    expect(JSON.stringify(pods)).not.toMatch(/runAsUser|runAsGroup|"fsGroup"/);
    for (const pod of pods) expect(pod.securityContext).toMatchObject({ runAsNonRoot: true });
  });

  test('a security context replaces only its keys, and only for its role', async () => {
    const [learner, voter] = await podsWith(
      'voters.securityContext.readOnlyRootFilesystem=false,voters.podSecurityContext.fsGroup=0',
    );
    expect(voter.securityContext).toEqual({ ...learner.securityContext, fsGroup: 0 });
    expect(voter.containers[0].securityContext).toEqual({
      ...learner.containers[0].securityContext,
      readOnlyRootFilesystem: false,
    });
  });
});

// One story: each test continues with the cluster of the one before it.
describe('the page on Kubernetes', await needs(...PROGRAMS), () => {
  let folder: string;
  let cluster: Cluster;
  let hasFailed = false;

  const run = async (script: string): Promise<string> => (await cluster.run(script)).trim();
  const follow = (heading: string): Promise<string> =>
    run(
      commandsIn(PAGE, heading)
        .join('')
        .replace('--remove_after 15m', '--remove_after 20s')
        .replace('https://s3.example.com', RELAY_URL)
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
    mkdirSync(join(folder, 'image'));
    await unpackImage(join(folder, 'image'));
    symlinkSync(join(ROOT, 'examples'), join(folder, 'examples'));
    const { voters } = parse(readFileSync(join(CHART, 'values.yaml'), 'utf8'));
    cluster = await Cluster.start(folder, voters.dnsCacheSeconds);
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
  });

  test('the scheduler puts no two voters on one machine, also in a drain, unless minMachines allows it', async () => {
    const kubectl = 'kubectl --namespace spread';
    const helm =
      'helm upgrade --install metad examples/helm --namespace spread --create-namespace --set image=metad';
    const placed = `${kubectl} get pods -o jsonpath='{range .items[*]}{.spec.nodeName}{.status.conditions[0].reason}{"\\n"}{end}' | sort | xargs`;
    const removePods = `${kubectl} delete pods --force --wait=false`;
    await run(`${['a', 'b', 'c', 'control'].map(addMachine).join('')}
      kubectl taint node control node-role.kubernetes.io/control-plane:NoSchedule
      ${START_SCHEDULER}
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
    await run(
      `${STOP_SCHEDULER}; helm uninstall metad --namespace spread; ${removePods} --all; kubectl delete node a control`,
    );
  });

  test('voters start in a namespace that enforces "restricted"', async () => {
    await follow('## Start a cluster');
    await untilMembers({ learners: 0 });
    await expect(run('kubectl run unrestricted --image metad')).rejects.toThrow('violates PodSecurity');
    expect(await run('ps -o uid= --ppid $(pgrep --parent $(cat pods/metad-1/pid))')).toBe('65532');
    expect(await run('cat pods/*/log')).not.toContain('chmod');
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
    expect(await run(`${METADCTL} requests --unknown`)).toContain('10.244.0.1');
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
    expect(await run(`cat pods/metad-?/log | grep -oP '"event":"\\K(left|absent)' | xargs`)).toBe(
      'left left left left',
    );
  });

  test('a learner runs with the ids that it is given', async () => {
    const pod = await run(pods('learner', 'metadata.name'));
    expect(await run(`ps -o uid:10=,gid:1= --ppid $(pgrep --parent $(cat pods/${pod}/pid))`)).toBe(
      '1000710000 0',
    );
  });

  test('a killed container is the same learner afterwards, and a lost pod is removed', async () => {
    const before = await members();
    const pod = await run(pods('learner', 'metadata.name'));
    await run(`kill -KILL $(cat pods/${pod}/pid)`);
    await until(pods('learner', 'status.containerStatuses[0].restartCount'), '1');
    await untilMembers({ learners: 1 });
    expect((await members()).map(({ id }) => id)).toEqual(before.map(({ id }) => id));

    await run(`kubectl delete pod ${pod} --force --grace-period 0`);
    await untilMembers({ learners: 1 });
    expect(await run(`cat pods/metad-?/log | grep -c '"event":"absent"'`)).toBe('1');
  });

  test('a deleted voter serves for longer than a load balancer needs to notice', async () => {
    const address = await run("kubectl get pod metad-3 -o jsonpath='{.status.podIP}'");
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
    expect(await run('ps -o args= --ppid $(pgrep --parent $(cat pods/metad-1/pid))')).toContain(
      '--max_leaves=1000000 --neutron_secret_file=/etc/metad/extra/secret --xff=true',
    );
    await untilMembers({ learners: 2 });
    await run('kubectl scale deployment/metad-learners --replicas 1');
    await untilMembers({ learners: 1 });
  });

  test('all pods restart at once, with new addresses', async () => {
    const addresses = async (): Promise<string[]> => (await run(pods('voter', 'status.podIP'))).split(' ');
    const before = await addresses();
    await run('kubectl delete pods --all');
    await untilMembers({ learners: 1 });
    const after = await addresses();
    expect(after.filter((address, i) => address === before[i])).toEqual([]);
    expect(
      after.some((address) => before.includes(address)),
      "one has another's old address",
    ).toBe(true);
    await run(`${METADCTL} put /nodes/web-1/role db`);
    await until(READ, 'db');
  });

  test('without a quorum a learner serves guests, unless serveStale is off', async () => {
    const cut = `nft 'table ip cut { chain forward { type filter hook forward priority 0; tcp dport 21001 drop; }; }'`;
    const rollOut = 'kubectl rollout status deployment/metad-learners';
    await run(`${UPGRADE} --set learners.serveStale=false; ${rollOut}`);
    await untilMembers({ learners: 1 });
    await run(cut);
    await until(ready('learner'), 'false');
    await run(`nft delete table ip cut; ${UPGRADE}; ${rollOut}`);
    await untilMembers({ learners: 1 });

    await run(cut);
    await until(ready('voter'), 'false false false');
    await until(`${READ} -w ' %header{x-metad-stale}'`, 'db true');
    expect(await run(ready('learner'))).toBe('true');
    await run('nft delete table ip cut');
    await untilMembers({ learners: 1 });
    expect(await run(pods('voter', 'status.containerStatuses[0].restartCount'))).toBe('0 0 0');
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
    await run(`kubectl annotate pod metad-3 ${DEAD}=`);
    await follow('## Replace a voter that lost its volume');
    await untilMembers({ learners: 1 });
    expect(await run(claim)).not.toBe(before);
    expect(
      await run(
        `${CURL} http://$(kubectl get pod metad-3 -o jsonpath='{.status.podIP}'):8080/self/node/role`,
      ),
    ).toBe('db');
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
    const [backUp, restore] = commandsIn(PAGE, '## Back up and restore');
    await run(`${backUp} ${METADCTL} put /nodes/web-1/role lost`);
    await until(READ, 'lost');
    await run(`${restore} kubectl delete secret metad-learners`);
    const [invite] = commandsIn(PAGE, '## Add learners').join('').split('echo');
    await run(`${invite} kubectl rollout restart deployment/metad-learners`);
    await untilMembers({ learners: 1 });
    await until(READ, 'db');
  });

  test('the job of the CronJob stores an encrypted backup, and the next one skips', async () => {
    const bucket = await serveBucket(join(folder, BUCKET_SOCKET));
    try {
      await follow('## Back up to a bucket');
      await run(`kubectl create job second-backup --from cronjob/metad-backup
        kubectl wait job/second-backup --for condition=Complete --timeout 5m`);
      expect(await run('cat pods/second-backup-*/log')).toMatch(/^skipped/);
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
