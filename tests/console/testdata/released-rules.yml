# Rules as released consoles save them.
groups:
  - name: default
    rules:
      # 34d7c841
      - alert: Gauge
        expr: 'max_over_time((fill_ratio)[2m:15s]) > 0.8 # chart of series, unit ratio, step 15s'
        annotations:
          summary: fill_ratio{{ range $k, $v := $labels }}{{ if ne $k "__name__" }} {{ $k }}={{ $v }}{{ end }}{{ end }} is {{ humanizePercentage $value }} (above 80 %)
      - alert: SlowGauge
        expr: 'min_over_time((last_over_time(tank[90m]))[2m:15s]) < 5 # chart of series, unit number, step 15s'
        annotations:
          summary: tank{{ range $k, $v := $labels }}{{ if ne $k "__name__" }} {{ $k }}={{ $v }}{{ end }}{{ end }} is {{ printf "%.6g" $value }} (below 5)
      - alert: Events
        expr: 'max_over_time((avg_over_time(took_ms[5s]))[2m:1s]) > 1000 # chart of events, unit milliseconds, step 1s'
        annotations:
          summary: took_ms{{ range $k, $v := $labels }}{{ if ne $k "__name__" }} {{ $k }}={{ $v }}{{ end }}{{ end }} is {{ printf "%.6g" $value }} ms (above 1000 ms)
      - alert: LastingEvents
        expr: 'last_over_time((avg_over_time(took_ms[5s]))[5m:1s]) > 1000 # chart of events, unit milliseconds, step 1s'
        for: 5m
        annotations:
          summary: took_ms{{ range $k, $v := $labels }}{{ if ne $k "__name__" }} {{ $k }}={{ $v }}{{ end }}{{ end }} is {{ printf "%.6g" $value }} ms (above 1000 ms)
      - alert: Zero
        expr: '(sum by (host) (count_over_time(took_ms[5m])) or 0 * sum by (host) (count_over_time(took_ms[1d]))) < 5 # chart of totals, unit number, step 1s'
        annotations:
          summary: took_ms{{ range $k, $v := $labels }}{{ if ne $k "__name__" }} {{ $k }}={{ $v }}{{ end }}{{ end }} is {{ printf "%.6g" $value }} (below 5)
      - alert: Quotient
        expr: 'max_over_time((fill_ratio/fill_ratio)[2m:15s]) > 0.8 # chart of series, unit number, step 15s'
        annotations:
          summary: fill_ratio{{ range $k, $v := $labels }}{{ if ne $k "__name__" }} {{ $k }}={{ $v }}{{ end }}{{ end }} is {{ printf "%.6g" $value }} (above 0.8)
      # cb5d82e3
      - alert: Unmarked
        expr: max_over_time((tank)[2m:15s]) > 7
      - alert: Slowing
        expr: min_over_time((sum(rate(jobs_total[1m])))[2m:15s]) < 7
      # b49fa00 and 135d3516
      - alert: Window
        expr: max by (host) (max_over_time(tank[15s])) > 7
      # a1cfe700
      - alert: EachSample
        expr: 'max without () (max_over_time(link[2m]) or link) > 800 # chart of samples, unit 1e6*si:b/s, step 15s, hold 5m'
        annotations:
          summary: link is {{ printf "%.6g" $value }} (above 800)
      - alert: Average
        expr: 'sum by (host) (sum_over_time(mem[10s])) / sum by (host) (count_over_time(mem[10s])) > 90 # chart of series, unit number, step 10s'
        for: 5m
