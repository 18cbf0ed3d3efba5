import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { missingGo } from '../harness/agent.ts';
import { debianRoot, install } from './debian.ts';
import { commandsIn } from './document.ts';
import { buildImage } from './image.ts';
import { RELEASE, ROOT, sh } from './shell.ts';
import { Terminals } from './terminals.ts';
import { printTimeToServe, UNTIL_READY } from './time-to-serve.ts';

// The packages of a release work outside of a checkout. runbooks.test.ts has the Debian package.

const INSTALL = 'docs/operations/packages.md';

let folder: string;
let terminals: Terminals;

beforeEach(async () => {
  // Not in /tmp, which often allows no device files.
  folder = mkdtempSync('/var/tmp/metad-packages-');
  terminals = await Terminals.open();
});

afterEach(async () => {
  await terminals.close();
  rmSync(folder, { recursive: true });
});

/** Writes and reads through a new node. The snapshot starts another thread, which has its own file in the package. */
async function expectService(metadctl: string): Promise<void> {
  const output = await terminals.run(`
    ${metadctl} status --wait
    ${metadctl} put /nodes/web-1/role web
    ${metadctl} host add web-1 127.0.0.1
    ${metadctl} member snapshot
    curl -sS http://127.0.0.1:8080/self
  `);
  expect(output).toMatch(/\/node\/role\tweb\n$/);
  expect(await terminals.run('curl -fsS http://127.0.0.1:9611/console/')).toContain('./console.js');
}

/** Starts three nodes, writes through the first, and reads from the last. */
async function expectCluster(bin: string): Promise<void> {
  const members = [1, 2, 3].map((id) => `${id}=127.0.0.1:2100${id}`).join();
  for (const id of [1, 2, 3])
    await terminals.start(
      `cd ${folder}; ${bin}/metad --id ${id} --data_dir data-${id} --initial_cluster ${members} \\
        --listen :808${id - 1} --listen_manage 127.0.0.1:961${id} --listen_cluster 127.0.0.1:2100${id}`,
    );
  await terminals.run(UNTIL_READY);
  await expectService(`${bin}/metadctl`);
  await terminals.untilSuccess('curl -fsS http://127.0.0.1:8082/self/node/role');
}

test('each package has a checksum', async () => {
  const [check] = commandsIn(INSTALL, '## Build and verify');
  expect((await sh(`cd ${RELEASE}; ${check}`)).match(/: OK$/gm)).toHaveLength(missingGo === null ? 22 : 10);
});

test('the archive serves on a minimal Debian', async () => {
  const [unpack = ''] = commandsIn(INSTALL, '## Other Linux systems');
  await sh(`cp -a ${await debianRoot('bookworm')}/. ${RELEASE}/*-x64.tar.xz ${folder}`);
  const programs = `unshare --mount-proc --root ${folder} /opt/metad/bin`;
  await printTimeToServe('the archive', async () => {
    await sh(`cd ${folder}; ${unpack}`);
    await sh(`cd ${folder}; mv metad-*-x64 opt/metad`);
    await terminals.start(`${programs}/metad --id 1 --listen :8080`);
    await terminals.run(UNTIL_READY);
  });
  await expectService(`${programs}/metadctl`);

  const read = (name: string): string => readFileSync(join(folder, 'opt/metad', name), 'utf8');
  const { components } = JSON.parse(read('sbom.cdx.json')) as { components: { name: string }[] };
  expect(components.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['hono', 'sqlite', 'node-addon-api', 'node', 'libatomic']),
  );
  expect(read('sbom.cdx.json'), 'the libraries in Node.js').toContain('pkg:generic/openssl@');
  expect(read('THIRD-PARTY-NOTICES.txt')).toContain('Copyright Node.js contributors');
});

test('the archive for arm64 serves in an emulator', async () => {
  await install('qemu-user-static', 'libstdc++6-arm64-cross');
  await sh(`tar -C ${folder} --strip-components=1 -xf ${RELEASE}/*-arm64.tar.xz`);
  const emulator = `qemu-aarch64-static -cpu cortex-a72 -L /usr/aarch64-linux-gnu -E LD_LIBRARY_PATH=${folder}/lib`;
  await terminals.start(`cd ${folder}; ${emulator} lib/node lib/metad/bin/metad.js --id 1 --listen :8080`);
  await terminals.untilSuccess('curl http://127.0.0.1:8080');
  await expectService('metadctl');
});

test("the npm packages serve the tour's example, which has types", async () => {
  const commands = commandsIn(INSTALL, '## With npm').join('');
  await printTimeToServe('the npm package', async () => {
    await sh(
      `
    cd ${folder}; cp ${RELEASE}/*.tgz .; echo '{"type":"module"}' > package.json
    env -u npm_config_local_prefix npm_config_prefix=${folder} bash -ec "$1"`,
      commands,
    );
    await terminals.start(`cd ${folder}; bin/metad --id 1 --listen :8080`);
    await terminals.run(UNTIL_READY);
  });
  await expectService(`${folder}/bin/metadctl`);

  const [, example = ''] = /```ts\n(.*?)```/s.exec(readFileSync(join(ROOT, 'README.md'), 'utf8')) ?? [];
  writeFileSync(join(folder, 'example.ts'), example.replace('@metad/metad-api/client', 'metad-client'));
  await sh(`cd ${folder}; test -s node_modules/metad-client/README.md; test ! -e node_modules/@types/node
    env -u npm_config_local_prefix npm install @types/node@26`);
  await terminals.run(`
    metadctl put /shop/release 2.4.1
    metadctl host edit web-1 --path cluster=/shop
    cd ${folder}
    tsc --module nodenext --strict --noEmit example.ts
  `);
  await terminals.start(`node ${folder}/example.ts`, ' 2.4.1');
});

describe.each([11, 12])('npm %i', (major) => {
  /** Runs commands of the page with this npm. `-g` installs into the test's folder. */
  async function withNpm(commands: string): Promise<void> {
    const version = await sh(
      `cd ${folder}; unset "\${!npm_config_local@}" "\${!npm_package@}"
      npm install --silent --global --prefix npm npm@${major}
      export PATH=$PWD/npm/bin:$PATH npm_config_prefix=$PWD
      echo {} > package.json
      bash -ec "$1" >&2
      npm --version`,
      commands,
    );
    expect(version).toMatch(new RegExp(`^${major}\\.`));
  }

  test('installs the tarballs, which run a cluster', async () => {
    await withNpm(`cp ${RELEASE}/*.tgz .; ${commandsIn(INSTALL, '## With npm').join('')}`);
    await sh(`cd ${folder}; node --eval "import('metad-client')"`);
    await expectCluster(`${folder}/bin`);
  });

  test.each([
    ['globally', ' -g ', 'bin'],
    ['into a project', ' ', 'node_modules/.bin'],
  ])('installs from a Git URL %s, which runs a cluster', async (_, flag, bin) => {
    const [command = ''] = commandsIn(INSTALL, '## From a Git URL');
    await withNpm(command.replace(' -g ', flag).replace('/path/to/metad', ROOT));
    await expectCluster(`${folder}/${bin}`);
  });
});

test('the container image runs as documented', async () => {
  const podman = await buildImage(folder);
  const [, use = ''] = commandsIn(INSTALL, '## In a container');
  const [start = '', status = '', stop = ''] = use.trim().split('\n');
  const withContainer = (script: string): Promise<string> =>
    sh(
      `${podman} unshare --mount --net bash -ec "$1"`,
      `ip link set lo up; trap 'podman rm --force --time 0 --volumes metad' EXIT; ${script}`,
    );
  await sh(
    `${podman} unshare --mount bash -ec "$1"`,
    `podman save -o ${folder}/image.tar metad; podman rmi --all --force`,
  );
  await printTimeToServe('the image', () =>
    withContainer(`podman load -i ${folder}/image.tar; ${start}; ${UNTIL_READY}`),
  );

  const output = await withContainer(
    `${start}
    ${status}
    podman exec metad /usr/lib/metad/lib/node -p 'require("/usr/lib/metad/sbom.cdx.json").components.at(-1).purl' | grep -q /tini@
    curl --silent --show-error --write-out '%{http_code}\n' http://127.0.0.1:8080/
    stat --format 'user %u' /proc/$(podman inspect --format '{{.State.Pid}}' metad)
    ${stop}
    podman inspect --format 'exit {{.State.ExitCode}}' metad
    podman images --format 'size {{.Size}}' metad`,
  );
  expect(output).toMatch(/^1 +127\.0\.0\.1:21001 +leader .*Not found\n404\nuser 65532\n.*exit 0\n/ms);
  console.log(/^size .*/m.exec(output)?.[0]);

  const learned = await withContainer(`
    trap 'podman rm --force --time 0 --volumes metad learner' EXIT
    ${start}
    ${UNTIL_READY}
    podman exec metad metadctl member invite -o value | install -o 65532 -m 600 /dev/stdin ${folder}/invitation
    podman run --detach --name learner --read-only --network host --volume ${folder}/invitation:/invitation:ro \\
      --env METAD_INVITATION_FILE=/invitation --env METAD_LISTEN=:8081 --env METAD_LISTEN_MANAGE=127.0.0.1:9612 metad
    curl --fail --silent --show-error --retry 60 --retry-delay 1 --retry-all-errors http://127.0.0.1:9612/ready
    curl --fail --silent http://127.0.0.1:9611/metrics | grep ^metad_invited_learners
  `);
  expect(learned).toContain('metad_invited_learners 1\nmetad_invited_learners_absent 0\n');

  const hanging = `--volume ${ROOT}/test/system:/test:ro --env NODE_OPTIONS=--require=/test/hanging-exit.cjs`;
  const exitCode = await withContainer(`
    ${start.replace('--detach', `--detach ${hanging}`)}
    ${UNTIL_READY}
    podman kill --signal USR2 metad
    podman wait metad
  `);
  expect(exitCode, 'a node whose exit hangs is killed').toMatch(/^137$/m);
});
