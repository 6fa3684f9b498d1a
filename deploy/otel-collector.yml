# An OpenTelemetry Collector that sends the metrics of its host, and of the programs on it, to RaftMetrics. Run one on
# each host:
#
#   HOSTNAME=$(hostname) otelcol --config otel-collector.yml
#
# Under systemd, add Environment=HOSTNAME=%H to the service. Older Collectors call host_metrics hostmetrics, and
# otlp_http otlphttp.
receivers:
  otlp:
    protocols: {http: {endpoint: localhost:4318}}
  host_metrics:
    scrapers: {cpu: {}, memory: {}, load: {}, disk: {}, filesystem: {}, network: {}}
processors:
  # The label instance keeps the hosts apart. A program that has its own ID keeps it. If one without an ID runs twice on
  # a host, RaftMetrics separates its processes by further labels.
  resource:
    attributes:
      - {key: service.instance.id, action: insert, value: "${env:HOSTNAME}"}
exporters:
  otlp_http/raftmetrics:
    endpoint: http://localhost:8080 # any node, or a load balancer
    headers: {Authorization: Bearer local-dev-token-123} # AUTH_TOKEN, or a token with the scope write
    # An outage loses nothing until this many data points wait in memory. The default gives up after five minutes.
    # StatsD needs the batches, in which equal counts of different sockets are told from retries.
    sending_queue: {sizer: items, queue_size: 1000000, batch: {}}
    retry_on_failure: {max_elapsed_time: 0s}
service:
  pipelines:
    metrics: {receivers: [otlp, host_metrics], processors: [resource], exporters: [otlp_http/raftmetrics]}
