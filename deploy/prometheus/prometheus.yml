# Scrapes `metaq up` on this machine. For a cluster, list each broker and NameServer: port 5557 with metricsExporterType=PROM.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # The alert MetaqDown depends on this name.
  - job_name: metaq
    static_configs:
      - targets: ["127.0.0.1:8082"]
