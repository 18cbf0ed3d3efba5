import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { needs } from '../needs.ts';
import { ROOT, sh } from '../shell.ts';
import { CONTROL_PLANE } from './cluster.ts';
import { addMachine, addUnusedVolumes } from './objects.ts';

// The control plane is real, and runs in a network without a way out. The machines are only objects in its API.

const PROGRAMS = ['helm', 'kubectl', 'etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
const NAMESPACES = '--net --mount --pid --fork --kill-child --mount-proc';
const READY = JSON.stringify({
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
});

const STORY = `
  pods() { kubectl get pods --no-headers -o custom-columns=:metadata.name,:spec.nodeName,:status.phase,:metadata.deletionTimestamp,:metadata.annotations.release; }
  running() { pods | awk '$3 == "Running" && $4 == "<none>"'; }
  placement() { running | awk '{ print $2 }' | sort | uniq -c | awk '{ print $1 }' | sort -r | xargs; }
  await() { for _ in $(seq 60); do eval "$1" && return; sleep 1; done; echo "timed out: $1"; pods; exit 1; }
  release() {
    helm upgrade --install metad ${ROOT}/examples/helm --set-string voters.podAnnotations.release=$1 \\
      --set image=metad,voters.count=5,voters.minMachines=3,voters.storageClass=anywhere
  }
  # Stands in for the kubelets.
  while sleep 0.5; do
    pods | while read -r name node phase deleted _; do
      if [ $deleted != '<none>' ]; then kubectl delete pod $name --force --wait=false
      elif [ $node != '<none>' -a $phase = Pending ]; then kubectl patch pod $name --subresource status -p '${READY}'; fi
    done || true
  done &> logs/kubelets &

  release old
  await '[ $(running | wc -l) = 5 ]'
  echo "installed: $(placement)"
  while sleep 0.5; do running | wc -l; done > counts &

  # An upgrade begins with metad-5, so that pod stays where it is.
  drained=$(running | awk '$1 == "metad-5" { kept = $2 } { all[$2] } END { for (node in all) if (node != kept) print node }' | sort | tail -1)
  # A controller that does not run here adds this taint to a cordoned node.
  kubectl taint node $drained node.kubernetes.io/unschedulable:NoSchedule
  kubectl drain $drained --delete-emptydir-data --timeout 60s
  await '[ $(running | wc -l) = 4 ]'
  echo "drained: $(placement)"

  release new
  await '[ -n "$(pods | grep "^metad-5 .* new")" ]'
  await '[ $(running | wc -l) = 4 ]'

  kubectl uncordon $drained
  kubectl taint node $drained node.kubernetes.io/unschedulable:NoSchedule-
  await '[ $(running | grep -c new) = 5 ]'
  echo "upgraded: $(placement)"
  echo "fewest voters: $(sort -n counts | head -1)"`;

test(
  'five voters on three machines keep their quorum in a drain and an upgrade',
  await needs(...PROGRAMS),
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'metad-placement-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const output = await sh(
      `exec setpriv --pdeathsig KILL unshare ${NAMESPACES} bash -ec "$1" 2>&1`,
      `cd ${folder}; mkdir logs; ip link set lo up
    export HOME=$PWD KUBECONFIG=$PWD/kubeconfig no_proxy='*' NO_PROXY='*'
    ${CONTROL_PLANE}
    ${['a', 'b', 'c'].map(addMachine).join('')}
    ${addUnusedVolumes(5)}
    ${STORY}`,
    );
    expect(output.match(/^(installed|drained|upgraded|fewest voters): .*/gm)).toEqual([
      'installed: 2 2 1',
      'drained: 2 2',
      'upgraded: 2 2 1',
      expect.stringMatching(/^fewest voters: [34]$/),
    ]);
  },
);
