# promtool test rules metad-alerts.test.yml
rule_files: [metad-alerts.yml]
evaluation_interval: 1m

tests:
  - name: nothing is wrong
    interval: 1m
    input_series:
      - { series: 'up{job="metad", instance="a"}', values: "1x20" }
      - { series: 'up{job="metad", instance="b"}', values: "1x20" }
      - { series: 'up{job="metad", instance="c"}', values: "1x20" }
      - { series: 'metad_raft_has_leader{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_fault_tolerance{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_raft_voters{job="metad", instance="a"}', values: "3x20" }
      - { series: 'metad_quarantined{job="metad", instance="a"}', values: "0x20" }
      - { series: 'metad_peer_lag_entries{job="metad", instance="a", peer="4"}', values: "9000+10x20" }
      - { series: 'metad_peer_matched_index{job="metad", instance="a", peer="4"}', values: "0+100x20" }
      - { series: 'metad_disk_short{job="metad", instance="a"}', values: "0x20" }
      - { series: 'metad_disk_free_bytes{job="metad", instance="a"}', values: "9e9x20" }
      - { series: 'metad_state_bytes{job="metad", instance="a"}', values: "1e9x20" }
      - { series: 'metad_state_limit_bytes{job="metad", instance="a"}', values: "2e9x20" }
      - {
          series: 'metad_tls_certificate_expiry_timestamp_seconds{job="metad", instance="a", port="manage"}',
          values: "2592000x20",
        }
      - { series: 'metad_clock_skew_seconds{job="metad", instance="a"}', values: "-0.5x20" }
      - { series: 'metad_http_requests_total{job="metad", instance="a", status="200"}', values: "0+600x20" }
      - { series: 'metad_http_requests_total{job="metad", instance="a", status="503"}', values: "0+1x20" }
      - { series: 'metad_waiters{job="metad", instance="a"}', values: "50x20" }
      - { series: 'metad_waiters_limit{job="metad", instance="a"}', values: "100x20" }
      - { series: 'metad_commit_seconds_bucket{job="metad", instance="a", le="0.5"}', values: "0+60x20" }
      - { series: 'metad_commit_seconds_bucket{job="metad", instance="a", le="+Inf"}', values: "0+60x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []

  - name: a stopped node of three
    interval: 1m
    input_series:
      - { series: 'up{job="metad", instance="a"}', values: "1x20" }
      - { series: 'up{job="metad", instance="b"}', values: "1x20" }
      - { series: 'up{job="metad", instance="c"}', values: "1x3 0x16" }
      - { series: 'metad_raft_has_leader{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_fault_tolerance{job="metad", instance="a"}', values: "0x20" }
      - { series: 'metad_raft_voters{job="metad", instance="a"}', values: "3x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadNodeDown"}', value: 1 }
          - { labels: '{alertname="MetadNoFaultTolerance"}', value: 1 }

  - name: a lost majority
    interval: 1m
    input_series:
      - { series: 'up{job="metad", instance="a"}', values: "1x20" }
      - { series: 'up{job="metad", instance="b"}', values: "0x20" }
      - { series: 'up{job="metad", instance="c"}', values: "0x20" }
      - { series: 'metad_raft_has_leader{job="metad", instance="a"}', values: "0x20" }
      - { series: 'metad_fault_tolerance{job="metad", instance="a"}', values: "0x20" }
      - { series: 'metad_raft_voters{job="metad", instance="a"}', values: "3x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadNoLeader"}', value: 1 }
          - { labels: '{alertname="MetadNodeDown"}', value: 2 }

  - name: all nodes are down
    interval: 1m
    input_series:
      - { series: 'up{job="metad", instance="a"}', values: "0x20" }
      - { series: 'up{job="metad", instance="b"}', values: "0x20" }
      - { series: 'up{job="metad", instance="c"}', values: "0x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadNoLeader"}', value: 1 }
          - { labels: '{alertname="MetadNodeDown"}', value: 3 }

  - name: a cluster of one
    interval: 1m
    input_series:
      - { series: 'up{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_raft_has_leader{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_fault_tolerance{job="metad", instance="a"}', values: "0x20" }
      - { series: 'metad_raft_voters{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_state_bytes{job="metad", instance="a"}', values: "1e9x20" }
      - { series: 'metad_state_limit_bytes{job="metad", instance="a"}', values: "0x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []

  - name: a node without contact to the others
    interval: 1m
    input_series:
      - { series: 'metad_raft_has_leader{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_raft_has_leader{job="metad", instance="c"}', values: "0x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadNodeCutOff"}', value: 1 }

  - name: a stale node, and one that was stale for a moment
    interval: 1m
    input_series:
      - { series: 'metad_raft_has_leader{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_raft_has_leader{job="metad", instance="c"}', values: "1x20" }
      - { series: 'metad_stale{job="metad", instance="a"}', values: "0x18 1 0" }
      - { series: 'metad_stale{job="metad", instance="c"}', values: "1x20" }
      - {
          series: 'metad_http_requests_total{job="metad", instance="c", route="/current", status="503"}',
          values: "0+60x20",
        }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadNodeStale"}', value: 1 }

  - name: a quarantined node
    interval: 1m
    input_series:
      - { series: 'metad_raft_has_leader{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_raft_has_leader{job="metad", instance="c"}', values: "0x20" }
      - { series: 'metad_quarantined{job="metad", instance="c"}', values: "1x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadNodeQuarantined"}', value: 1 }

  - name: a learner without progress, and one that is far behind
    interval: 1m
    input_series:
      - { series: 'metad_peer_lag_entries{job="metad", instance="a", peer="4"}', values: "7x20" }
      - { series: 'metad_peer_matched_index{job="metad", instance="a", peer="4"}', values: "100x20" }
      - { series: 'metad_peer_lag_entries{job="metad", instance="a", peer="5"}', values: "20000x20" }
      - { series: 'metad_peer_matched_index{job="metad", instance="a", peer="5"}', values: "0+100x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadNodeBehind"}', value: 2 }

  - name: a full disk, and one that is nearly full
    interval: 1m
    input_series:
      - { series: 'metad_disk_short{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_disk_free_bytes{job="metad", instance="a"}', values: "5e7x20" }
      - { series: 'metad_state_bytes{job="metad", instance="a"}', values: "1e8x20" }
      - { series: 'metad_disk_free_bytes{job="metad", instance="b"}', values: "1e9x20" }
      - { series: 'metad_state_bytes{job="metad", instance="b"}', values: "1e8x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadDiskFull"}', value: 1 }
          - { labels: '{alertname="MetadDiskNearlyFull"}', value: 1 }

  - name: a state that is nearly full
    interval: 1m
    input_series:
      - { series: 'metad_state_bytes{job="metad", instance="a"}', values: "1.9e9x20" }
      - { series: 'metad_state_limit_bytes{job="metad", instance="a"}', values: "2e9x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadStateNearlyFull"}', value: 1 }

  - name: a certificate that expires in ten days
    interval: 1m
    input_series:
      - {
          series: 'metad_tls_certificate_expiry_timestamp_seconds{job="metad", instance="a", port="manage"}',
          values: "864000x20",
        }
      - {
          series: 'metad_tls_certificate_expiry_timestamp_seconds{job="metad", instance="a", port="cluster"}',
          values: "864000x20",
        }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadCertificateExpires"}', value: 1 }

  - name: a certificate that ends together with its CA, and one that ends earlier
    interval: 1m
    input_series:
      - {
          series: 'metad_tls_certificate_expiry_timestamp_seconds{job="metad", instance="a", port="cluster"}',
          values: "864000x20",
        }
      - {
          series: 'metad_tls_certificate_expiry_timestamp_seconds{job="metad", instance="b", port="cluster"}',
          values: "86400x20",
        }
      - {
          series: 'metad_expiry_timestamp_seconds{job="metad", instance="a", kind="authority"}',
          values: "864000x20",
        }
      - {
          series: 'metad_expiry_timestamp_seconds{job="metad", instance="b", kind="authority"}',
          values: "864000x20",
        }
      - { series: 'metad_expiries_due{job="metad", instance="a", kind="authority"}', values: "1x20" }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadCertificateExpires", instance="b"}', value: 1 }
          - { labels: '{alertname="MetadExpiryDue"}', value: 1 }

  - name: a key that would not load
    interval: 1m
    input_series:
      - { series: 'metad_config_invalid{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_config_invalid{job="metad", instance="b"}', values: "0x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadConfigInvalid"}', value: 1 }

  - name: a clock that is behind
    interval: 1m
    input_series:
      - { series: 'metad_clock_skew_seconds{job="metad", instance="a"}', values: "-90x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadClockWrong"}', value: 1 }

  - name: refused requests
    interval: 1m
    input_series:
      - {
          series: 'metad_http_requests_total{job="metad", instance="a", route="/*", status="200"}',
          values: "0+600x20",
        }
      - {
          series: 'metad_http_requests_total{job="metad", instance="a", route="/*", status="429"}',
          values: "0+60x20",
        }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadRequestsFail"}', value: 1 }

  - name: a starting node, whose /ready answers 503
    interval: 1m
    input_series:
      - {
          series: 'metad_http_requests_total{job="metad", instance="a", route="/ready", status="503"}',
          values: "0+60x20",
        }
      - {
          series: 'metad_http_requests_total{job="metad", instance="a", route="/*", status="200"}',
          values: "0+6x20",
        }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []

  - name: too many clients
    interval: 1m
    input_series:
      - { series: 'metad_waiters{job="metad", instance="a"}', values: "90x20" }
      - { series: 'metad_waiters_limit{job="metad", instance="a"}', values: "100x20" }
      - { series: 'metad_http_connections{job="metad", instance="a", port="metadata"}', values: "90x20" }
      - {
          series: 'metad_http_connections_limit{job="metad", instance="a", port="metadata"}',
          values: "100x20",
        }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadNearClientLimit"}', value: 2 }
          - { labels: '{alertname="MetadNeedsLearner"}', value: 1 }

  - name: busy nodes
    interval: 1m
    input_series:
      # a serves many reads, and b many streams. c is busy with other work, and d has CPU time to spare.
      - { series: 'process_cpu_seconds_total{job="metad", instance="a"}', values: "0+36x20" }
      - { series: 'process_cpu_seconds_total{job="metad", instance="b"}', values: "0+36x20" }
      - { series: 'process_cpu_seconds_total{job="metad", instance="c"}', values: "0+60x20" }
      - { series: 'process_cpu_seconds_total{job="metad", instance="d"}', values: "0+24x20" }
      - {
          series: 'metad_http_requests_total{job="metad", instance="a", app="metadata"}',
          values: "0+9000x20",
        }
      - { series: 'metad_waiters{job="metad", instance="b"}', values: "500x20" }
      - { series: 'metad_http_requests_total{job="metad", instance="c", app="manage"}', values: "0+9000x20" }
      - {
          series: 'metad_http_requests_total{job="metad", instance="d", app="metadata"}',
          values: "0+9000x20",
        }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadNeedsLearner", instance="a"}', value: 1 }
          - { labels: '{alertname="MetadNeedsLearner", instance="b"}', value: 1 }

  - name: slow writes
    interval: 1m
    input_series:
      - { series: 'metad_commit_seconds_bucket{job="metad", instance="a", le="0.5"}', values: "0+6x20" }
      - { series: 'metad_commit_seconds_bucket{job="metad", instance="a", le="1"}', values: "0+60x20" }
      - { series: 'metad_commit_seconds_bucket{job="metad", instance="a", le="+Inf"}', values: "0+60x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadWritesSlow"}', value: 1 }

  - name: a stalled log
    interval: 1m
    input_series:
      - { series: 'metad_log_lines_dropped_total{job="metad", instance="a"}', values: "0+5x20" }
      - { series: 'metad_log_lines_dropped_total{job="metad", instance="b"}', values: "7x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadLogLinesDropped"}', value: 1 }

  - name: an absent invited learner, and one with a lower max_state_size
    interval: 1m
    input_series:
      - { series: 'up{job="metad", instance="a"}', values: "1x20" }
      - { series: 'up{job="metad", instance="x", invited="true"}', values: "0x20" }
      - { series: 'metad_raft_has_leader{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_raft_is_leader{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_invited_learners_absent{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_state_bytes{job="metad", instance="y", invited="true"}', values: "3e9x20" }
      - { series: 'metad_state_limit_bytes{job="metad", instance="y", invited="true"}', values: "2e9x20" }
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadInvitedLearnersAbsent", severity="info"}', value: 1 }

  - name: invited learners that only a follower misses
    interval: 1m
    input_series:
      - { series: 'metad_raft_is_leader{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_raft_is_leader{job="metad", instance="b"}', values: "0x20" }
      - { series: 'metad_invited_learners_absent{job="metad", instance="a"}', values: "0x20" }
      - { series: 'metad_invited_learners_absent{job="metad", instance="b"}', values: "5x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []

  - name: a network is locked out for ten minutes, and another has one refused host
    interval: 1m
    input_series:
      - { series: 'metad_guests_locked_out{job="metad", instance="a", network="red"}', values: "0 1x9 0x9" }
      - { series: 'metad_guests_locked_out{job="metad", instance="b", network="red"}', values: "0 1x9 0x9" }
      - { series: 'metad_guests_locked_out{job="metad", instance="a", network="blue"}', values: "0x20" }
      - series: 'metad_guests_refused{job="metad", instance="a", network="red", cause="tokenMissing"}'
        values: "_ 1000x9 stale"
      - series: 'metad_guests_refused{job="metad", instance="a", network="red", cause="noAccess"}'
        values: "1x20"
      - series: 'metad_guests_refused{job="metad", instance="b", network="red", cause="tokenMissing"}'
        values: "_ 990x9 stale"
      - series: 'metad_guests_refused{job="metad", instance="a", network="blue", cause="proxy"}'
        values: "1x20"
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples: []
      - expr: count by (alertname, network) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{alertname="MetadGuestsLockedOut", network="red"}', value: 1 }
    alert_rule_test:
      - alertname: MetadGuestsLockedOut
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: metad, network: red, severity: critical }
            exp_annotations:
              summary: 1001 hosts, or addresses without a host, are refused in the network red of metad
              action: Run metadctl check health to see the most common reason, and metadctl history to see the latest changes.
              page: docs/operations/vm-operations.md#guests-are-locked-out

  - name: hosts fail to apply a change for ten minutes, and those of another network recover soon
    interval: 1m
    input_series:
      - {
          series: 'metad_guests_failed{job="metad", instance="a", network="red", unit="hosts"}',
          values: "0 3x9 0x9",
        }
      - {
          series: 'metad_guests_failed{job="metad", instance="b", network="red", unit="hosts"}',
          values: "0 2x9 0x9",
        }
      - {
          series: 'metad_guests_failed{job="metad", instance="a", network="red", unit="addresses"}',
          values: "0x20",
        }
      - {
          series: 'metad_guests_failed{job="metad", instance="a", network="blue", unit="hosts"}',
          values: "0x3 9x3 0x12",
        }
    promql_expr_test:
      - expr: count by (alertname, network) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="MetadGuestsFailed", network="red"}', value: 1 }
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples: []
    alert_rule_test:
      - alertname: MetadGuestsFailed
        eval_time: 7m
        exp_alerts:
          - exp_labels: { job: metad, network: red, unit: hosts, severity: warning }
            exp_annotations:
              summary: 3 hosts in the network red of metad could not apply a change
              action: Run metadctl check health to see which step of metad-agent failed. The console lists the hosts, and their agents' logs have the error.
              page: docs/operations/vm-operations.md#guests-fail-to-apply-a-change

  - name: gateways have problems while a node restarts, and one node alone raises no alert
    interval: 1m
    input_series:
      - { series: 'metad_gateway_problems{job="metad", instance="a", problem="silent"}', values: "0 2x4 0x4" }
      - {
          series: 'metad_gateway_problems{job="metad", instance="b", problem="silent"}',
          values: "0 2 2 stale 2 2 1x4",
        }
      - { series: 'metad_gateway_problems{job="metad", instance="a", problem="key"}', values: "0 1x4 0x4" }
      - { series: 'metad_gateway_problems{job="metad", instance="b", problem="key"}', values: "0 1x4 0x4" }
      - { series: 'metad_gateway_problems{job="metad", instance="a", problem="unguarded"}', values: "0x10" }
      - { series: 'metad_gateway_problems{job="metad", instance="b", problem="unguarded"}', values: "1x10" }
    promql_expr_test:
      - expr: count by (alertname, problem) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="MetadGatewaySilent"}', value: 1 }
          - { labels: '{alertname="MetadGatewayProblem", problem="key"}', value: 1 }
      - expr: ALERTS{alertstate="firing"}
        eval_time: 7m
        exp_samples: []
    alert_rule_test:
      - alertname: MetadGatewaySilent
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: metad, severity: critical }
            exp_annotations:
              summary: "2 gateways of metad have stopped contacting the cluster: their VMs get no metadata"
              action: Find the silent gateways with metadctl gateway list, and start them. If a hypervisor is off on purpose, run metadctl gateway mute NAME.
              page: docs/operations/vm-operations.md#gateways

  - name: a network refuses a VM for a while, and one node alone raises no alert
    interval: 1m
    input_series:
      - {
          series: 'metad_enrollment_problems{job="metad", instance="a", problem="refused"}',
          values: "1x4 0x4",
        }
      - { series: 'metad_enrollment_problems{job="metad", instance="b", problem="refused"}', values: "1x9" }
      - { series: 'metad_enrollment_problems{job="metad", instance="a", problem="limit"}', values: "0x9" }
    promql_expr_test:
      - expr: count by (alertname, problem) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="MetadEnrollmentProblem", problem="refused"}', value: 1 }
      - expr: ALERTS{alertstate="firing"}
        eval_time: 7m
        exp_samples: []

  - name: an invitation expires
    interval: 1m
    input_series:
      - { series: 'metad_expiries_due{job="metad", instance="a", kind="invitation"}', values: "1x20" }
      - { series: 'metad_expiries_due{job="metad", instance="b", kind="invitation"}', values: "1x20" }
      - { series: 'metad_expiries_due{job="metad", instance="a", kind="credential"}', values: "0x20" }
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadExpiryDue", kind="invitation"}', value: 1 }

  - name: backups have stopped, but not in a cluster that has none or only a node that lags
    interval: 1m
    input_series:
      - { series: 'metad_backup_overdue{job="stopped", instance="a"}', values: "1x20" }
      - { series: 'metad_backup_timestamp_seconds{job="stopped", instance="a"}', values: "5x20" }
      - { series: 'metad_backup_overdue{job="stopped", instance="empty"}', values: "0x20" }
      - { series: 'metad_backup_timestamp_seconds{job="stopped", instance="empty"}', values: "0x20" }
      - { series: 'metad_backup_overdue{job="lagging", instance="a"}', values: "1x20" }
      - { series: 'metad_backup_timestamp_seconds{job="lagging", instance="a"}', values: "5x20" }
      - { series: 'metad_backup_overdue{job="lagging", instance="b"}', values: "0x20" }
      - { series: 'metad_backup_timestamp_seconds{job="lagging", instance="b"}', values: "9x20" }
      - { series: 'metad_backup_overdue{job="never", instance="a"}', values: "0x20" }
      - { series: 'metad_backup_timestamp_seconds{job="never", instance="a"}', values: "0x20" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MetadBackupOverdue", job="stopped"}', value: 1 }

  - name: each place has one alert, but not a retired one that only a stale node still has
    interval: 1m
    input_series:
      - { series: 'metad_backup_place_overdue{job="one", instance="a", place="local"}', values: "0x20" }
      - { series: 'metad_backup_place_overdue{job="one", instance="a", place="remote"}', values: "1x20" }
      - { series: 'metad_backup_place_overdue{job="one", instance="b", place="retired"}', values: "1x20" }
      - { series: 'metad_stale{job="one", instance="a"}', values: "0x20" }
      - { series: 'metad_stale{job="one", instance="b"}', values: "1x20" }
      - { series: 'metad_backup_place_overdue{job="all", instance="a", place="local"}', values: "1x20" }
      - { series: 'metad_backup_place_overdue{job="all", instance="a", place="remote"}', values: "1x20" }
      - { series: 'metad_backup_overdue{job="all", instance="a"}', values: "1x20" }
      - { series: 'metad_backup_timestamp_seconds{job="all", instance="a"}', values: "5x20" }
    promql_expr_test:
      - expr: count by (job, place) (ALERTS{alertname="MetadBackupOverdue", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{job="one", place="remote"}', value: 1 }
          - { labels: '{job="all", place="local"}', value: 1 }
          - { labels: '{job="all", place="remote"}', value: 1 }

  - name: a difference that lasts, but not one that a repair ends, or that only a stale or invited node still reports
    interval: 1m
    input_series:
      - { series: 'metad_comparison_differing_nodes{job="disputed", instance="a"}', values: "3x20" }
      - { series: 'metad_comparison_differing_nodes{job="disputed", instance="b"}', values: "3x20" }
      - { series: 'metad_comparison_differing_nodes{job="repaired", instance="a"}', values: "0x14 1x3 0x2" }
      - { series: 'metad_comparison_differing_nodes{job="ended", instance="a"}', values: "0x20" }
      - { series: 'metad_comparison_differing_nodes{job="ended", instance="b"}', values: "3x20" }
      - { series: 'metad_stale{job="ended", instance="b"}', values: "1x20" }
      - {
          series: 'metad_comparison_differing_nodes{job="ended", instance="c", invited="true"}',
          values: "1x20",
        }
    promql_expr_test:
      - expr: count by (job, severity) (ALERTS{alertname="MetadDataDiffer", alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - { labels: '{job="disputed", severity="critical"}', value: 1 }

  - name: a repair that waits, but not a quick one, and not in quarantine
    interval: 1m
    input_series:
      - { series: 'metad_state_damaged{job="metad", instance="waits"}', values: "1x20" }
      - { series: 'metad_state_damaged{job="metad", instance="quick"}', values: "0x18 1x1" }
      - { series: 'metad_state_damaged{job="metad", instance="quarantined"}', values: "1x20" }
      - { series: 'metad_quarantined{job="metad", instance="quarantined"}', values: "1x20" }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="MetadStateDamaged", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{instance="waits"}', value: 1 }

  - name: a repair is reported for a day
    interval: 1m
    input_series:
      - { series: 'metad_last_repair_timestamp_seconds{job="metad", instance="a"}', values: "0x9 600x1500" }
      - { series: 'metad_last_repair_timestamp_seconds{job="metad", instance="never"}', values: "0x1510" }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="MetadStateRepaired", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{instance="a"}', value: 1 }
      - expr: ALERTS{alertname="MetadStateRepaired"}
        eval_time: 25h
        exp_samples: []

  - name: a comparison is overdue
    interval: 1m
    input_series:
      - { series: 'metad_comparison_overdue{job="metad", instance="a"}', values: "1x20" }
      - { series: 'metad_comparison_overdue{job="metad", instance="b"}', values: "0x14 1x5" }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="MetadComparisonOverdue", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{instance="a"}', value: 1 }

  - name: a node that stays slow is reported with the cause
    interval: 1m
    input_series:
      - { series: 'metad_slow{job="metad", instance="a", cause="network"}', values: "1x20" }
      - { series: 'metad_slow{job="metad", instance="a", cause="disk"}', values: "0x20" }
      - { series: 'metad_slow{job="metad", instance="briefly", cause="disk"}', values: "0x18 1 1" }
    promql_expr_test:
      - expr: count by (instance, cause) (ALERTS{alertname="MetadNodeSlow", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{instance="a", cause="network"}', value: 1 }

  - name: a slow disk raises one alert, even without a faster voter
    interval: 1m
    input_series:
      - { series: 'metad_slow{job="metad", instance="reported", cause="disk"}', values: "1x20" }
      - { series: 'metad_log_sync_seconds_bucket{job="metad", instance="slow", le="0.5"}', values: "0+0x20" }
      - { series: 'metad_log_sync_seconds_bucket{job="metad", instance="slow", le="1"}', values: "0+10x20" }
      - {
          series: 'metad_log_sync_seconds_bucket{job="metad", instance="slow", le="+Inf"}',
          values: "0+10x20",
        }
      - {
          series: 'metad_log_sync_seconds_bucket{job="metad", instance="reported", le="0.5"}',
          values: "0+0x20",
        }
      - {
          series: 'metad_log_sync_seconds_bucket{job="metad", instance="reported", le="1"}',
          values: "0+10x20",
        }
      - {
          series: 'metad_log_sync_seconds_bucket{job="metad", instance="reported", le="+Inf"}',
          values: "0+10x20",
        }
      - {
          series: 'metad_log_sync_seconds_bucket{job="metad", instance="stalls", le="0.5"}',
          values: "0+9x20",
        }
      - { series: 'metad_log_sync_seconds_bucket{job="metad", instance="stalls", le="1"}', values: "0+10x20" }
      - {
          series: 'metad_log_sync_seconds_bucket{job="metad", instance="stalls", le="+Inf"}',
          values: "0+10x20",
        }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="MetadDiskSlow", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{instance="slow"}', value: 1 }
