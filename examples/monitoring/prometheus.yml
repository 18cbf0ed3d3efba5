global: { scrape_interval: 15s, evaluation_interval: 15s }
rule_files: [metad-alerts.yml]

# One job for each cluster. The alerts and the dashboard find the jobs whose names begin with "metad".
scrape_configs:
  - job_name: metad
    scheme: https
    tls_config: { ca_file: /etc/prometheus/metad-ca.crt }
    authorization: { credentials_file: /etc/prometheus/metad-token }
    static_configs:
      - targets: ["10.0.0.1:9611", "10.0.0.2:9611", "10.0.0.3:9611"]

  # Invited learners serve their metrics without TLS, and are not trusted with the token. Give each the setting
  # `listen_manage: ADDRESS:9611`, and list it here. The label `job` must be that of their cluster.
  - job_name: invited-learners
    static_configs:
      - targets: [] # such as ["10.0.0.6:9611"]
        labels: { job: metad, invited: "true" }
