# One control node and two workers that form a cluster: `docker compose up -d` (or docker-compose) is all
# there is to type, and any one of the three may die. Each has its API on a port of this machine; set
# AUTH_TOKEN and CLUSTER_SECRET before you open those ports to others. The same image, with --build after a change.
x-node: &node
  image: ${RAFTMETRICS_IMAGE:-raftmetrics}
  healthcheck: # as in the image; nothing waits for it, because workers are ready once control has adopted them
    test: [CMD, raftmetrics, health]
    interval: 5s
    timeout: 5s
    start_period: 60s
    retries: 3
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: ${MEMORY_LIMIT:-2g} # the node adapts its own limits to it
  pids_limit: 1024
  logging: &logging
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

x-demo: &demo # third-party services have limits, too
  profiles: [demo]
  mem_limit: 1g
  pids_limit: 1024
  logging: *logging

x-options: &options
  LOG_LEVEL: ${LOG_LEVEL:-info}
  LOG_FORMAT: ${LOG_FORMAT:-json} # or text, for humans
  RETENTION: ${RETENTION:-}
  RETENTION_SIZE: ${RETENTION_SIZE:-}

services:
  control:
    <<: *node
    # Only this service builds the image, because parallel builds of one tag collide. docker-compose 1 needs it first.
    build:
      context: .
      args: {VERSION: "${VERSION:-}"} # the version that the nodes report; default: the commit
    hostname: control
    environment:
      <<: *options
      NODE_ROLE: control
      NODE_ID: control
      PORT: "8080"
      AUTH_TOKEN: ${AUTH_TOKEN:-local-dev-token-123}
      CLUSTER_SECRET: ${CLUSTER_SECRET:-}
      WORKER_HOSTS: worker-1:8081,worker-2:8082
      TOKENS_FILE: /dev/shm/tokens
    # The Grafana of the demo has no login, so it gets a read-only token. Both derive it from AUTH_TOKEN with a one-way hash.
    entrypoint:
      - sh
      - -c
      - |
        umask 077
        printf 'grafana read %s\n' "$$(printf 'grafana %s' "$$AUTH_TOKEN" | sha256sum | cut -c 1-64)" >/dev/shm/tokens
        exec raftmetrics
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["control-data:/data"]

  worker-1:
    <<: *node
    hostname: worker-1
    environment:
      <<: *options
      NODE_ROLE: worker
      NODE_ID: worker-1
      PORT: "8081"
      AUTH_TOKEN: ${AUTH_TOKEN:-local-dev-token-123}
      CLUSTER_SECRET: ${CLUSTER_SECRET:-}
    ports: ["127.0.0.1:8081:8081"]
    volumes: ["worker-1-data:/data"]

  worker-2:
    <<: *node
    hostname: worker-2
    environment:
      <<: *options
      NODE_ROLE: worker
      NODE_ID: worker-2
      PORT: "8082"
      AUTH_TOKEN: ${AUTH_TOKEN:-local-dev-token-123}
      CLUSTER_SECRET: ${CLUSTER_SECRET:-}
    ports: ["127.0.0.1:8082:8082"]
    volumes: ["worker-2-data:/data"]

  # `docker-compose --profile demo up -d` adds these three: a Prometheus that writes what it scrapes to the cluster, and a
  # Grafana at http://localhost:3000 that reads it there.
  prometheus:
    <<: *demo
    image: prom/prometheus:v3.5.0
    entrypoint: [sh, -c]
    command: ['printf %s "$$AUTH_TOKEN" >/prometheus/token && exec prometheus --config.file=/etc/prometheus/prometheus.yml']
    environment: {AUTH_TOKEN: "${AUTH_TOKEN:-local-dev-token-123}"}
    volumes: ["./deploy/demo/prometheus.yml:/etc/prometheus/prometheus.yml:ro"]

  node-exporter:
    <<: *demo
    image: prom/node-exporter:v1.9.1

  grafana:
    <<: *demo
    image: grafana/grafana:12.1.0
    environment:
      RAFTMETRICS_URL: http://control:8080
      AUTH_TOKEN: ${AUTH_TOKEN:-local-dev-token-123}
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/cluster.json
    entrypoint:
      - sh
      - -c
      - |
        export RAFTMETRICS_TOKEN="$$(printf 'grafana %s' "$$AUTH_TOKEN" | sha256sum | cut -c 1-64)"
        unset AUTH_TOKEN
        exec /run.sh
    ports: ["127.0.0.1:3000:3000"]
    volumes: ["./deploy/grafana/provisioning:/etc/grafana/provisioning:ro", "./deploy/grafana/dashboards:/var/lib/grafana/dashboards:ro"]

volumes:
  control-data:
  worker-1-data:
  worker-2-data:
