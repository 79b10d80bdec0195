# An example: one job for each cluster, with the HTTP port of every node.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: torc
    static_configs:
      - targets: ["127.0.0.1:8379", "127.0.0.1:8380", "127.0.0.1:8381"]
    # If the cluster has ACL users: ACL SETUSER prometheus on >PASSWORD +info
    # basic_auth: {username: prometheus, password_file: /etc/prometheus/torc-password}
