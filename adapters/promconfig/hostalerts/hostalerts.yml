# Alerts for hosts that run node_exporter, in jobs of any name. Edit them as you like: upgrades leave this file alone.
groups:
  - name: host-availability
    interval: 15s
    rules:
      # A target that has never responded counts as a host if all known targets of its job are hosts.
      - alert: HostDown
        expr: |-
          up == 0 and on (job, instance) (
            present_over_time(node_uname_info[15m])
            or last_over_time(instance:is_host[15m]) == 1
            or (up and on (job) min by (job) (last_over_time(instance:is_host[15m])) == 1)
          )
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is down"

  - name: host-resources
    interval: 1m
    rules:
      # A share of all CPU time, because rates fall where a series starts or ends.
      - alert: HostCPUHigh
        expr: |-
          sum without (cpu, mode) (rate(node_cpu_seconds_total{mode!~"idle|iowait"}[5m]))
            / sum without (cpu, mode) (rate(node_cpu_seconds_total[5m])) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its CPU time"
      - alert: HostMemoryHigh
        expr: 1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory"
      # As in df, reserved blocks are neither used nor available. They count as used if the free bytes are dropped.
      - alert: HostDiskFull
        expr: |-
          1 - node_filesystem_avail_bytes{fstype!~"(dev)?tmpfs|ramfs|overlay|efivarfs"} / (
            node_filesystem_size_bytes - (node_filesystem_free_bytes or node_filesystem_avail_bytes)
              + node_filesystem_avail_bytes
            unless node_filesystem_readonly == 1
          ) > 0.9
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.mountpoint }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
      # Some file systems, such as btrfs and vfat, count no inodes.
      - alert: HostInodesFull
        expr: |-
          1 - node_filesystem_files_free{fstype!~"(dev)?tmpfs|ramfs|overlay|efivarfs"}
            / (node_filesystem_files > 0 unless node_filesystem_readonly == 1) > 0.9
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.mountpoint }} on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its inodes"

  - name: host-history
    interval: 5m
    rules:
      # One large copy leaves the short range before the alert can fire. Regular clean-ups flatten the long one.
      - alert: HostDiskFilling
        expr: |-
          1 - node_filesystem_avail_bytes{fstype!~"(dev)?tmpfs|ramfs|overlay|efivarfs"} / (
            node_filesystem_size_bytes - (node_filesystem_free_bytes or node_filesystem_avail_bytes)
              + node_filesystem_avail_bytes
            unless node_filesystem_readonly == 1
          ) > 0.5
          and predict_linear(node_filesystem_avail_bytes[6h], 86400) < 0
          and predict_linear(node_filesystem_avail_bytes[30m], 86400) < 0
        for: 1h
        keep_firing_for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.mountpoint }} on {{ $labels.instance }} will be full within a day"
      # 1 for a target that runs node_exporter, and 0 for another. A target that is down has no metrics to tell by, so
      # it keeps its last value for as long as it is scraped. HostDown reads this.
      - record: instance:is_host
        expr: |-
          (
            group by (job, instance) (present_over_time(node_uname_info[10m]))
            or 0 * group by (job, instance) (max_over_time(up[10m]) == 1)
            or max by (job, instance) (last_over_time(instance:is_host[1d]))
            or group by (job, instance) (present_over_time(node_uname_info[1d]))
          ) and on (job, instance) up
