# One job for each cluster, with a name that begins with "lockstep". Paths are relative to this file.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: lockstep
    static_configs:
      - targets: ["10.0.0.1:8000", "10.0.0.2:8000", "10.0.0.3:8000"]
    # A cluster without TLS and tokens needs none of the rest.
    scheme: https
    tls_config:
      ca_file: ca.crt
    authorization:
      credentials_file: read.token
  # The writer of an archive, with --metrics.
  # - job_name: lockstep-archive
  #   static_configs:
  #     - targets: ["10.0.0.4:9190"]
