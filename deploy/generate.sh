#!/bin/sh
# generate.sh prints rules that summarize each metric whose name begins with node_, in the group of ./hourly.yml.
# See "Downsampling" in docs/operations/retention.md.
rule() { printf '      - record: %s\n        expr: %s\n' "$m:$1:1h" "$2"; }
sed '/rules:/q' hourly.yml
raftmetrics ls --limit 100000 -o csv | grep '^"*node_' | grep -v ':[a-z]*:1h$' | while read -r m; do
  case $m in
    *[!A-Za-z0-9_:]*) echo "no summary for $m: write its rules yourself" >&2; continue ;;
    *_total | *_count | *_sum | *_bucket)
      rule increase "increase($m[3h] anchored) - increase($m[2h] anchored offset 1h) or increase($m[1h] anchored)" ;;
  esac
  for f in max sum count; do rule $f "${f}_over_time($m[1h])"; done
done
