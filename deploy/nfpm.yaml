# The Debian package, built by `make package`, which sets the variables.
name: raftmetrics
arch: ${PACKAGE_ARCH}
version: ${PACKAGE_VERSION}
version_schema: none
section: database
maintainer: RaftMetrics <raftmetrics@users.noreply.github.com>
description: |
  Distributed metrics store
  Stores samples of metrics in DuckDB, replicates them with Raft, and serves
  aggregations over HTTP.
homepage: https://github.com/raftmetrics/raftmetrics
depends:
  - adduser
  - ca-certificates # for https webhooks, Alertmanagers and targets
  - libc6 (>= ${LIBC})
  - libstdc++6 # of the same release of Debian, so of a sufficient version
contents:
  - src: bin/package/raftmetrics
    dst: /usr/bin/raftmetrics
  - src: deploy/raftmetrics.service
    dst: /usr/lib/systemd/system/raftmetrics.service
  - src: deploy/raftmetrics.conf
    dst: /etc/raftmetrics/raftmetrics.conf
    type: config
  - src: bin/package/_manual
    dst: /usr/share/doc/raftmetrics
    type: tree
  # The manual has these four in deploy. Users' configurations may name them here.
  - src: deploy/alerts.yml
    dst: /usr/share/doc/raftmetrics/alerts.yml
  - src: deploy/prometheus.yml
    dst: /usr/share/doc/raftmetrics/prometheus.yml
  - src: deploy/otel-collector.yml
    dst: /usr/share/doc/raftmetrics/otel-collector.yml
  - src: deploy/grafana
    dst: /usr/share/doc/raftmetrics/grafana
    type: tree
  - src: bin/package/THIRD_PARTY_NOTICES
    dst: /usr/share/doc/raftmetrics/THIRD_PARTY_NOTICES
scripts:
  postinstall: deploy/debian/postinst
  preremove: deploy/debian/prerm
  postremove: deploy/debian/postrm
