# Each alert needs somebody to act. "page" is the page of the documentation that helps.
#
# critical: clients notice it, or will after one more failure. warning: there is time until tomorrow.
# info: the cluster repairs it by itself, if nobody does.
#
# If you scrape invited learners, give their targets the label invited="true"; see prometheus.yml.
groups:
  - name: metad
    rules:
      - alert: MetadNoLeader
        # A node that can't be reached counts as one without a leader.
        expr: max by (job) (metad_raft_has_leader or 0 * up{job=~"metad.*"}) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader: nothing can be written"
          action: Start a majority of the voters. If they are lost for good, recover the cluster from a surviving node.
          page: docs/operations/incidents.md#a-lost-majority

      - alert: MetadNoFaultTolerance
        # A cluster of one node can't lose any, by choice.
        expr: >-
          max by (job) (metad_fault_tolerance) == 0
          and max by (job) (metad_raft_voters) > 1
          and max by (job) (metad_raft_has_leader) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} will lose its quorum if another voter fails"
          action: Start the missing voters, or run metadctl cluster replace ID [ADDRESS] (or metadctl member replace, if metad was not installed from a package). If the cluster has only two voters, add a third.
          page: docs/operations/add-a-node.md

      - alert: MetadGuestsLockedOut
        # Each node reports the guests of all members, so the values must not be added.
        expr: >-
          max by (job, network) (sum by (job, instance, network) (metad_guests_refused))
          and max by (job, network) (metad_guests_locked_out) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} hosts, or addresses without a host, are refused in the network {{ $labels.network }} of {{ $labels.job }}"
          action: Run metadctl check health to see the most common reason, and metadctl history to see the latest changes.
          page: docs/operations/vm-operations.md#guests-are-locked-out

      - alert: MetadGuestsFailed
        # An agent tries again by itself, so a short failure raises no alert.
        expr: max by (job, network, unit) (metad_guests_failed) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} {{ $labels.unit }} in the network {{ $labels.network }} of {{ $labels.job }} could not apply a change"
          action: Run metadctl check health to see which step of metad-agent failed. The console lists the hosts, and their agents' logs have the error.
          page: docs/operations/vm-operations.md#guests-fail-to-apply-a-change

      - alert: MetadGatewaySilent
        # Each node reports the gateways of all members, after 20 seconds of silence. All nodes that can tell must agree.
        expr: min by (job) (metad_gateway_problems{problem="silent"}) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} gateways of {{ $labels.job }} have stopped contacting the cluster: their VMs get no metadata"
          action: Find the silent gateways with metadctl gateway list, and start them. If a hypervisor is off on purpose, run metadctl gateway mute NAME.
          page: docs/operations/vm-operations.md#gateways

      - alert: MetadGatewayProblem
        expr: min by (job, problem) (metad_gateway_problems{problem!="silent"}) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} gateways of {{ $labels.job }} have the problem {{ $labels.problem }}"
          action: Find the gateways with metadctl gateway list, and run metadctl gateway show NAME for the details.
          page: docs/operations/vm-operations.md#gateways

      - alert: MetadEnrollmentProblem
        expr: min by (job, problem) (metad_enrollment_problems) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} networks of {{ $labels.job }} have the enrollment problem {{ $labels.problem }}"
          action: Run metadctl check health to list the refused VMs and the networks near their enrollment limit, each with its remedy.
          page: docs/operations/enrollment.md#warnings

      - alert: MetadNodeDown
        # Invited learners come and go. MetadInvitedLearnersAbsent covers them.
        expr: up{job=~"metad.*", invited!="true"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} doesn't respond to Prometheus"
          action: >-
            Start the node. Its log says why it exited. If it is running, check the token and the certificates of Prometheus. If a
            voter is lost for good, run metadctl cluster replace ID [ADDRESS] (or metadctl member replace, if metad was not installed from a package).
          page: docs/operations/start-a-cluster.md#stop-restart-reload

      - alert: MetadNodeCutOff
        expr: >-
          (metad_raft_has_leader == 0 unless metad_quarantined == 1)
          and on (job) max by (job) (metad_raft_has_leader) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} finds no leader, although other nodes have one"
          action: "The /ready endpoint of this node gives the reason. Check the node's network, and whether it is still a member."
          page: docs/operations/add-a-node.md#new-addresses

      - alert: MetadNodeStale
        # Stale for most of the time. A node without a leader has one of the alerts above.
        expr: avg_over_time(metad_stale[2m]) > 0.5 and metad_raft_has_leader == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is stale, although it knows a leader"
          action: Look for a full or slow disk and a slow network. If guests connect to this node without a proxy, stop the node so that they move to another one.
          page: docs/operations/failover.md#stale-nodes

      - alert: MetadNodeBehind
        # Far behind, or behind without any progress.
        expr: >-
          max by (job, peer) (
            metad_peer_lag_entries > 10000
            or (metad_peer_lag_entries > 0 and changes(metad_peer_matched_index[5m]) == 0)
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} is {{ $value }} log entries behind"
          action: Check whether the node is running, and look for a full or slow disk and a slow network.
          page: docs/operations/limits.md#slow-and-failing-disks

      - alert: MetadInvitedLearnersAbsent
        # Only the leader's links are considered: another voter may be the one that is cut off.
        expr: max by (job) (metad_invited_learners_absent and metad_raft_is_leader == 1) > 0
        for: 15m
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.job }} has invited learners that are not connected to the leader: {{ $value }}"
          action: Run metadctl status to see these learners and when they will be removed. Start them, or run metadctl member remove.
          page: docs/operations/learners.md#monitoring

      - alert: MetadNodeQuarantined
        expr: metad_quarantined == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is quarantined and serves nothing, because its data differ from those of the other nodes"
          action: For a voter, run metadctl cluster replace ID [ADDRESS]. If metad was not installed from a package, start the node with --standby and an empty data directory, and run metadctl member replace.
          page: docs/operations/incidents.md#a-quarantined-node

      - alert: MetadDataDiffer
        # A repair ends with a new consistency check, so a difference that lasts is one that the nodes can't fix.
        # A stale node may have missed that check.
        expr: >-
          max by (job) (metad_comparison_differing_nodes{invited!="true"} unless on (job, instance) metad_stale == 1) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The nodes of {{ $labels.job }} have different data, so clients may get wrong responses"
          action: Run metadctl check data to see which nodes differ. If no majority agrees, choose the node to trust.
          page: docs/operations/incidents.md#nodes-have-different-data

      - alert: MetadStateDamaged
        expr: metad_state_damaged == 1 unless on (job, instance) metad_quarantined == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} serves nothing: its state is damaged, and not yet repaired"
          action: Run metadctl check health to see what the automatic repair is waiting for.
          page: docs/operations/incidents.md#a-damaged-node

      - alert: MetadStateRepaired
        expr: time() - (metad_last_repair_timestamp_seconds > 0) < 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} replaced its damaged state {{ $value | humanizeDuration }} ago"
          action: Run metadctl check health to see the reason. Unless a file was deleted, check the disk and the memory of this machine.
          page: docs/operations/incidents.md#a-damaged-node

      - alert: MetadComparisonOverdue
        expr: metad_comparison_overdue == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The consistency check of {{ $labels.instance }} is overdue, so damage would go unnoticed"
          action: Run metadctl check data. It lists the nodes that do not take part in the check.
          page: docs/operations/damage.md#when-nodes-compare

      - alert: MetadDiskFull
        expr: metad_disk_short == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} has too little free space for writes"
          action: Remove other files, enlarge the disk, or delete data.
          page: docs/operations/incidents.md#a-full-disk

      - alert: MetadDiskNearlyFull
        # A node that catches up needs free space for two more copies of the state, and the log may grow to 512 MiB.
        expr: metad_disk_free_bytes < 2 * metad_state_bytes + 1e9 unless metad_disk_short == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} has only {{ $value | humanize1024 }}B left"
          action: Remove other files, or enlarge the disk.
          page: docs/operations/incidents.md#a-full-disk

      - alert: MetadStateNearlyFull
        # An invited learner never leads, so its own limit has no effect.
        expr: max by (job) (metad_state_bytes / (metad_state_limit_bytes{invited!="true"} > 0)) > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The state of {{ $labels.job }} has {{ $value | humanizePercentage }} of its maximum size"
          action: Delete data, or raise max_state_size on all nodes.
          page: docs/operations/limits.md#a-full-state

      - alert: MetadCertificateExpires
        # MetadExpiryDue covers a certificate that ends together with its CA, from a year before.
        expr: >-
          min by (job, instance) (
            metad_tls_certificate_expiry_timestamp_seconds != on (job, instance) group_left metad_expiry_timestamp_seconds{kind="authority"}
            or metad_tls_certificate_expiry_timestamp_seconds unless on (job, instance) metad_expiry_timestamp_seconds{kind="authority"}
          ) - time() < 21 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          action: For tls_cert, run metadctl cluster renew. For any other certificate, or if metad was not installed from a package, copy a new certificate to the node.
          page: docs/operations/certificates.md#renew-them

      - alert: MetadExpiryDue
        # MetadCertificateExpires covers the certificates of the nodes.
        expr: max by (job, kind) (metad_expiries_due{kind!="certificate"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "At least one {{ $labels.kind }} of {{ $labels.job }} expires soon or has expired"
          action: Run metadctl check health to see what expires and how to replace it.
          page: docs/operations/monitoring.md#what-expires

      - alert: MetadConfigInvalid
        expr: metad_config_invalid == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The settings, keys or tokens of {{ $labels.instance }} are invalid, so the node would fail at its next start"
          action: Find the invalid file in the node's log, and correct it before you restart the node.
          page: docs/operations/incidents.md#files-that-would-not-load

      - alert: MetadBackupOverdue
        # One alert for each place. If no place is overdue, the last backup anywhere is used, because a record may have no place.
        # A node that is cut off is missing the last record, or still has a retired place. An empty one has no record.
        expr: >-
          min by (job, place) (metad_backup_place_overdue unless on (job, instance) metad_stale == 1) > 0
          or on (job) min by (job) (metad_backup_overdue and metad_backup_timestamp_seconds > 0) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The backups of {{ $labels.job }}{{ with $labels.place }} to {{ . }}{{ end }} have stopped"
          action: >-
            Read the log of the backup job, for example with journalctl -u metad-backup. If the location is no longer used, run
            metadctl backup-place retire.
          page: docs/operations/off-site-backups.md#watch-it

      - alert: MetadClockWrong
        expr: abs(metad_clock_skew_seconds) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          action: Repair NTP on this machine.
          page: docs/operations/incidents.md#wrong-clocks

      - alert: MetadRequestsFail
        # 429: a client takes too much. 500: a fault. 503: no leader, or a limit is reached. 507: a disk or the state is full.
        expr: >-
          sum by (job, instance) (rate(metad_http_requests_total{status=~"429|5..", route!~"/ready|/current"}[5m]))
          / sum by (job, instance) (rate(metad_http_requests_total{route!~"/ready|/current"}[5m])) > 0.01
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} responds to {{ $value | humanizePercentage }} of all requests with an error"
          action: The dashboard shows the status codes. For 429 and 503, find the client that exceeds the limits, or add nodes.
          page: docs/operations/limits.md#clients

      - alert: MetadNeedsLearner
        # With fewer than 100 reads per second and waiting clients, the CPU time goes to work that a learner cannot take over.
        expr: >-
          metad_waiters > metad_waiters_limit / 2
          or rate(process_cpu_seconds_total[2m]) > 0.5 and on (job, instance) (
            sum by (job, instance) (rate(metad_http_requests_total{app="metadata"}[2m])) >= 100
            or metad_waiters >= 100
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Guests use more than half a core of {{ $labels.instance }}, or more than half of its limit on watches"
          action: Add a learner, and send guests to it. metadctl status shows the load of each node.
          page: docs/operations/sizing.md#cores

      - alert: MetadNearClientLimit
        expr: >-
          metad_waiters / metad_waiters_limit > 0.8
          or metad_http_connections / metad_http_connections_limit > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Clients use {{ $value | humanizePercentage }} of the limit on watches or connections of {{ $labels.instance }}"
          action: Raise the limit of open files (LimitNOFILE), or add a node that serves reads.
          page: docs/operations/limits.md#clients

      - alert: MetadNodeSlow
        expr: metad_slow == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a slow {{ $labels.cause }}, so its clients wait longer"
          action: Run metadctl check health, which shows the delay and what to check on that machine.
          page: docs/operations/incidents.md#a-slow-node

      - alert: MetadDiskSlow
        # MetadNodeSlow compares nodes, so it misses a single node, and disks that are all slow.
        expr: >-
          histogram_quantile(0.5, rate(metad_log_sync_seconds_bucket[5m])) >= 0.5
          unless on (job, instance) metad_slow{cause="disk"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A typical fsync on {{ $labels.instance }} takes {{ $value | humanizeDuration }}, which delays writes"
          action: Check the disk for errors, throttling and I/O of other programs. If all nodes are affected, check their shared storage.
          page: docs/operations/incidents.md#a-slow-node

      - alert: MetadWritesSlow
        expr: histogram_quantile(0.99, sum by (job, le) (rate(metad_commit_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The 99th percentile of the write latency of {{ $labels.job }} is {{ $value | humanizeDuration }}"
          action: Run metadctl check health to find a slow node. The dashboard shows the delays of each node.
          page: docs/operations/incidents.md#a-slow-node

      - alert: MetadLogLinesDropped
        expr: increase(metad_log_lines_dropped_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} drops log lines, audit lines included"
          action: Check the program that reads the node's standard output, such as journald, and the disk that stores the log.
          page: docs/operations/monitoring.md#the-log
