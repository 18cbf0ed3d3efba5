/** A part of transcript.txt: one group of `metadctl --help`. */
export interface Chapter {
  /** The heading of the group in `metadctl --help`. */
  readonly group: string;
  /**
   * Shell commands, run in this order against three nodes. VERSION stands for the newest version that the output of an earlier
   * command shows. Nodes 1 to 3 are the cluster, and nodes 4 and 5 wait to be added. Write the address of node 4 as 10.0.0.4:21001.
   * A command may fail: then the transcript shows its exit code.
   */
  readonly commands: readonly string[];
}

/**
 * Every command of the program needs a line here. After a change, write transcript.txt anew, and read the
 * difference. `-u` must come last: before the file, it would take the file as its value, and all tests would run.
 *
 *     TEST_LONG=1 vitest run --config test/vitest.config.ts test/e2e/metadctl/transcript.test.ts -u
 */
export const CHAPTERS: readonly Chapter[] = [
  {
    group: 'Data',
    commands: [
      'metadctl get /nodes/web-1',
      'metadctl get /nodes -o yaml',
      'metadctl get /nodes/web-1/zone -o value',
      'metadctl get /nodes/web-9',
      'metadctl put /nodes/web-3/zone a',
      "metadctl put '/nodes/*/ntp' 10.0.0.8 --where zone=a --yes",
      "echo '{ port: 8080 }' | metadctl put /roles/web -f -",
      "EDITOR='sed -i s/8080/8081/' metadctl edit /roles/web --yes",
      'metadctl list /nodes',
      'metadctl find 10.0.0.8',
      'timeout 2 metadctl watch /nodes/web-3/zone',
      'metadctl delete /nodes/web-3',
    ],
  },
  {
    group: 'History',
    commands: [
      'metadctl history /nodes --limit 2',
      'metadctl undo VERSION --yes',
      'metadctl diff /nodes --from VERSION',
      'metadctl erase /nodes/web-2/zone --dry-run',
    ],
  },
  {
    group: 'Hosts',
    commands: [
      'metadctl host add web-1 10.0.0.11',
      'metadctl host edit web-1 --path role=/roles/web --forbid /roles/web/password',
      'metadctl host add web-1 fd00::11',
      'metadctl host add shop-1 --network red',
      'metadctl host bind shop-1 10.0.0.11@red',
      'metadctl host list',
      'metadctl host show web-1',
      'metadctl explain 10.0.0.11',
      'metadctl get /self --as 10.0.0.11',
      'metadctl network set default --reports true',
      'metadctl host wait web-1',
      'metadctl host known-hosts',
      'metadctl host password web-1',
      'metadctl host reset-report web-1',
      'metadctl host report web-1',
      'metadctl host release shop-1 10.0.0.11@red',
      "printf '#cloud-config\\ntimezone: UTC\\n' > vendor-data",
      "echo 'ntp: 10.0.0.9' | metadctl profile set base --cloud-init vendor-data --data - --tenant shop",
      'metadctl host edit web-1 --profile bsae',
      'metadctl host edit web-1 --profile base --tenant shop --meta rack=007',
      'metadctl host list --profile base',
      'metadctl host show web-1',
      'metadctl exposure add web-1 /profiles/base bank --dry-run',
      "metadctl exposure add web-1 /profiles/base '*' --dry-run",
      'metadctl exposure list',
      'metadctl exposure confirm web-1',
      'metadctl exposure remove web-1 /nodes',
      'metadctl group list',
      'metadctl group show shop',
      'metadctl group free web-1 --yes',
      'metadctl profile list',
      'metadctl profile show base',
      'metadctl profile show base --file vendor-data',
      'metadctl history /base --tree profile',
      'metadctl host remove web-1',
      'metadctl host prune --dry-run',
      'metadctl host enroll 52:54:00:00:00:14@lan',
      'metadctl host reattach app-1 0f8fad5b-d9cb-469f-a165-70867728950e 52:54:00:00:00:14@lan',
      'metadctl profile remove base --data',
    ],
  },
  {
    group: 'Delivery',
    commands: [
      'metadctl host add web-2 10.0.0.12 --path role=/roles/web',
      'metadctl readers /roles/web/password',
      'metadctl requests web-2',
      'metadctl requests --unknown',
      'metadctl put /nodes/web-2/zone b',
      'metadctl rollout VERSION --wait --timeout 1s',
    ],
  },
  {
    group: 'Networks',
    commands: [
      'metadctl range replace 10.0.8.0/24 --path role=/roles/web',
      'metadctl range edit 10.0.8.0/24 --forbid /roles/web/password',
      'metadctl range list',
      'metadctl range show 10.0.8.0/24',
      'metadctl range remove 10.0.8.0/24',
      'metadctl network set red --proxies 10.0.9.2 --max-lag 10',
      'metadctl network set red --add-proxies 10.0.9.3',
      'metadctl network list',
      'metadctl network show red -o yaml',
      'metadctl network remove red',
    ],
  },
  {
    group: 'Files',
    commands: [
      "printf 'name,address,zone\\nweb-4,10.0.0.14,b\\n' > hosts.csv",
      'metadctl apply hosts.csv --yes',
      "metadctl export fleet --exclude '/roles/*/password'",
      'sed -i s/8081/8082/ fleet/data/roles/web.yaml',
      'metadctl apply fleet --dry-run --exit-code',
      `echo '[{"key": "apps/port", "flags": 0, "value": "ODA="}]' | metadctl import consul - --yes`,
      'metadctl import metad 10.0.0.99:9611 --yes',
      'metadctl import metad 10.0.0.99:9611 --merge --yes',
      'metadctl import etcd 10.0.0.99:2379 --prefix /prod --merge --yes',
    ],
  },
  {
    group: 'Cluster',
    commands: [
      'metadctl check data',
      'metadctl status',
      'metadctl check health',
      'metadctl member add 4 10.0.0.4:21001',
      'metadctl member demote 4',
      'metadctl member promote 4',
      'metadctl member replace 3 5 10.0.0.5:21001',
      'metadctl member remove 4',
      'metadctl transfer-leader 2',
      'metadctl member move 2=10.0.0.2:21001',
      'metadctl member invite --uses 10 --expires 12h',
      'metadctl invitation list',
      'metadctl invitation revoke $(metadctl invitation list -o value)',
      'metadctl member snapshot',
      'metadctl member shrink --endpoints 10.0.0.1:9611',
      'metadctl debug bundle.tar.gz --duration 100ms --endpoints 10.0.0.1:9611,10.0.0.2:9611',
      'metadctl member bootstrap',
      // There are no machines here, so these show only refusals. The tests in test/e2e/setup run them.
      'metadctl cluster upgrade',
      'metadctl cluster renew --dir pki',
      'metadctl cluster schedule-backups /srv/metad --every 5m',
      'metadctl cluster add-learner root@node6.example',
      'metadctl cluster replace three',
      'metadctl cluster move node4.example node4.example',
      'metadctl cluster restore shop.backup --checksum 9f86',
    ],
  },
  {
    group: 'Backups',
    commands: [
      'metadctl backup shop.backup',
      'metadctl verify shop.backup',
      'metadctl restore shop.backup --data-dir new-data',
      'metadctl confirm-restore',
      'metadctl backup daily/ --keep 7 --place daily | grep -v "^ "',
      'metadctl backups daily -o value',
      'metadctl backup-place list -o value',
      'metadctl backup-place retire daily',
    ],
  },
  {
    group: 'Setup',
    commands: [
      'metadctl cert ca --dir pki',
      'metadctl cert node --dir pki --id 1 --address 10.0.0.1',
      'metadctl cert learner --dir pki --address 10.0.0.6',
      'metadctl cert client --dir pki --name ops',
      'metadctl context add prod --endpoints https://node1.example:9611,https://node2.example:9611 --ca pki/ca.crt --token-file token',
      'metadctl context use prod',
      'metadctl context list',
      'metadctl context remove prod',
      'metadctl init 10.0.0.1 10.0.0.2 10.0.0.3 --dir lab --context lab',
      'metadctl setup lab/ca.crt',
      'metadctl context remove lab',
      'metadctl gateway add hv1 --network lan=br0 --nodes https://node1.example:9611',
      'metadctl gateway assign hv1 --prefer https://learner.example:9611',
      'metadctl gateway list -o value',
      'metadctl gateway mute hv1',
      'metadctl gateway show hv1 -o value',
      'metadctl check ca pki/ca.crt',
      'metadctl gateway unmute hv1',
      'metadctl gateway remove hv1',
      'metadctl token create ci --scope read=/apps --scope write=/apps/web --expires 90d',
      'metadctl token list',
      'metadctl token revoke ci',
      "echo 'source <(metadctl completion bash)' >> ~/.bashrc",
    ],
  },
  // This chapter follows all that show versions, because the voters publish their keys at any moment, and each key makes a version.
  {
    group: 'Identity',
    commands: [
      'metadctl identity setup --issuer https://id.example.com',
      'metadctl identity show -o value',
      'metadctl identity keys',
      'metadctl identity export www',
      'metadctl identity verify web-3.jwt --audience vault',
      'metadctl identity rotate --after 2h',
      'metadctl identity withdraw all --yes',
      'metadctl identity disable --yes',
    ],
  },
  {
    group: 'Leases',
    commands: [
      'metadctl lock /locks/backup --ttl 30s -- echo holding the lease',
      'metadctl lock /locks/backup -- metadctl lease list -o value',
      'metadctl lease release /locks/backup',
    ],
  },
];
