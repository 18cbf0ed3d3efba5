import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { needs } from './needs.ts';
import { ROOT, sh } from './shell.ts';

// What Helm makes of the chart's values. helm.test.ts runs it.

const CHART = join(ROOT, 'examples/helm');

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

  test('the backup job takes each variable of a bucket from its Secret, but those with a second name', async () => {
    const page = readFileSync(join(ROOT, 'docs/operations/off-site-backups.md'), 'utf8');
    const names = page.match(/(?<=^\| (`\w+`, )?`)(AWS_\w+|\w+_PROXY)/gm) ?? [];
    const job = await sh(
      `helm template ${CHART} --set image=metad,backups.target=s3://a/b,backups.recipients={age1a}`,
    );
    expect(names.filter((name) => !job.includes(`key: ${name},`))).toEqual([
      'AWS_ENDPOINT_URL_S3',
      'AWS_DEFAULT_REGION',
    ]);
  });

  test('paused voters do not start metad, and are not restarted', async () => {
    const [learner, voter] = (await podsWith('voters.paused=true,settings.xff=true')).map(
      (pod) => pod.containers[0],
    );
    expect(voter.command).toContain('/usr/lib/metad/lib/node');
    expect([voter.args, voter.startupProbe, voter.livenessProbe]).toEqual([undefined, undefined, undefined]);
    expect(learner).toMatchObject({ args: ['--xff=true'], livenessProbe: {} });
  });

  test('only with serveStale do learners get that file, and stay ready while they are stale', async () => {
    const [[strict], [lenient]] = [
      await podsWith('settings.xff=true'),
      await podsWith('learners.serveStale=true'),
    ];
    expect(strict.initContainers).toBeUndefined();
    expect(strict.containers[0].readinessProbe.httpGet.path).toBe('/current');
    expect(lenient.initContainers[0].command.at(-1)).toContain('/data/metad/serve-stale');
    expect(lenient.containers[0].readinessProbe).toHaveProperty('tcpSocket');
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
