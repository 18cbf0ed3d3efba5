import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { commandsIn } from '../document.ts';
import { ROOT, sh } from '../shell.ts';
import { ARCHIVE, REQUIRED } from './workspace.ts';

const PAGE = 'docs/operations/opentofu.md';
const START = 'docs/operations/start-a-cluster.md';

/** An Ed25519 key of zeros. */
export const HOST_KEY = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`;

const PROGRAMS = ['metad', 'metadctl']
  .map((name) => `${name}() { '${process.execPath}' '${ROOT}/packages/cluster-api/bin/${name}.js' "$@"; }`)
  .join('\n');

/** The cluster of "Start a cluster", with its keys and its context. All machines are addresses of one namespace. */
const CLUSTER = `
ip link set lo up
for last in 1 2 3 13 21; do ip address add 10.0.0.$last/32 dev lo; done
${commandsIn(START, '## 2. Make the keys').join('')}
for node in 1 2 3; do
  metad --id $node --data_dir node-$node --initial_cluster 1=10.0.0.1:21001,2=10.0.0.2:21001,3=10.0.0.3:21001 \
    --listen 10.0.0.$node:80 --listen_cluster 10.0.0.$node:21001 --listen_manage 10.0.0.$node:9611 \
    --cluster_token_file pki/cluster-token --manage_token_file pki/manage-token \
    --tls_cert pki/node-$node.crt --tls_key pki/node-$node.key --tls_ca pki/ca.crt > node-$node.log 2>&1 &
done
${commandsIn(START, '## 4. Start it')
  .join('')
  .replace(/^.*?^done$/ms, '')}
cp ${ARCHIVE} .
`;

const SNIPPETS = [...readFileSync(join(ROOT, PAGE), 'utf8').matchAll(/^```hcl\n(.*?)^```$/gms)]
  .map(([, text]) => text)
  .join('\n');

/** Each check prints one line: `NAME: RESULT`. */
const CHECKS = `
guest() { curl -fsS --retry 5 --retry-all-errors --retry-delay 1 "$@"; }
direct='--interface 10.0.0.13'
echo "user-data: $(guest $direct http://10.0.0.1/latest/user-data | tr '\\n' '|')"
echo "self: $(guest $direct -H 'Accept: application/json' http://10.0.0.2/self)"

metadctl network set default --reports true
guest $direct -d "instance_id=$(guest $direct http://10.0.0.1/latest/meta-data/instance-id)" \
  --data-urlencode 'pub_key_ed25519=${HOST_KEY}' http://10.0.0.1/phone-home
cat > more.tf << 'END'
${SNIPPETS}
END
tofu apply -auto-approve
echo "snippets: $(tofu output -raw port) $(tofu output -json host_keys)"
tofu destroy -auto-approve

# Other ways to connect.
rm more.tf
sed -i '/context = "prod"/d' main.tf
export METADCTL_ENDPOINTS=https://10.0.0.1:9611,https://10.0.0.2:9611
attempt() { echo "$1: $(env "\${@:2}" tofu apply -auto-approve 2>&1 | tr -s ' \\n' ' ')"; }
attempt 'no authority' METADCTL_TOKEN_FILE=../pki/manage-token
export METADCTL_CA=../pki/ca.crt
attempt 'no token'
metadctl token create reader --scope read -o value > reader.token
attempt 'too few scopes' METADCTL_TOKEN_FILE=reader.token
metadctl token create tofu --scope read --scope write --scope rules -o value > tofu.token
attempt 'a credential' METADCTL_TOKEN_FILE=tofu.token
metadctl cert client --dir ../pki --name builder
metadctl token create builder --certificate --scope read --scope write --scope rules --scope metrics
sed -i 's/WORKERS=4/WORKERS=8/' main.tf
attempt 'a certificate' METADCTL_CERT="$(echo ../pki/*builder.crt)" METADCTL_KEY="$(echo ../pki/*builder.key)"
METADCTL_TOKEN_FILE=tofu.token tofu destroy -auto-approve
unset METADCTL_ENDPOINTS METADCTL_CA

# The examples. A command stands in for the VM, and reports with the key of a gateway.
metadctl gateway add hv1 --context prod --network lan --out ../gateway.yaml
metadctl network set lan --reports true
sed -n '/BEGIN PRIVATE/,/END PRIVATE/s/^ *//p' ../gateway.yaml > ../gateway.key
openssl req -x509 -key ../gateway.key -subj /CN=hv1 -out ../gateway.crt
cat > ../ask.cjs << 'END'
const [method, path] = process.argv[2].split(' ');
const [cert, key] = ['crt', 'key'].map((type) => require('node:fs').readFileSync('../gateway.' + type));
const options = { cert, key, ALPNProtocols: ['metad-gateway/2'], rejectUnauthorized: false };
const createConnection = () => require('node:tls').connect(9611, '10.0.0.1', options);
const session = require('node:http2').connect('https://10.0.0.1:9611', { createConnection });
const headers = { ':method': method, ':path': path, 'X-Metad-Gateway-Nic': '52:54:00:00:00:13@lan' };
const stream = session.request(headers).on('end', () => session.close());
if (method === 'POST') stream.end(process.argv[3]);
stream.pipe(process.stdout);
END
cat > ../boot.sh << 'END'
ask() { '${process.execPath}' ../ask.cjs "$@"; }
ask 'GET /nocloud/user-data?consistency=linearizable' > user-data
ask 'POST /phone-home' "instance_id=$(ask 'GET /latest/meta-data/instance-id')&pub_key_ed25519=${encodeURIComponent(HOST_KEY)}"
END
for example in libvirt proxmox; do
  tofu fmt -check -diff '${ROOT}/examples/opentofu/'$example
  mkdir ../$example && cd ../$example
  sed -E 's/depends_on = .*/depends_on = [terraform_data.vm]/' '${ROOT}/examples/opentofu/'$example/host.tf > host.tf
  cat > vm.tf << 'END'
${REQUIRED}
resource "terraform_data" "vm" {
  input = metad_host.web.name
  provisioner "local-exec" {
    command = "bash ../boot.sh"
  }
}
END
  tofu init
  tofu apply -auto-approve -var ssh_key=key-of-$example
  echo "$example: $(tofu output -raw known_hosts) $(grep -o 'key-of-[a-z]*' user-data)"
  tofu destroy -auto-approve -var ssh_key=
done
`;

/** Runs the page as written, and then the checks. Resolves to the output. */
export function runPage(): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'metad-opentofu-'));
  const script = [PROGRAMS, CLUSTER, ...commandsIn(PAGE), CHECKS].join('\n');
  // No process outlives these namespaces, and no request leaves them.
  const isolated = 'timeout 600 unshare --net --pid --fork --kill-child env -i PATH="$PATH" HOME="$1"';
  const command = `cd "$1" && ${isolated} TF_CLI_ARGS=-no-color bash -eo pipefail -c "$2"`;
  return sh(command, folder, script).finally(() => rmSync(folder, { recursive: true }));
}
