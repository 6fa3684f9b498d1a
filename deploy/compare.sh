#!/bin/sh
# compare.sh RULES.yml [FROM] compares each hourly summary of a rule file with the original metric, for every day up to
# the day before yesterday. See "Downsampling" in docs/operations/retention.md.
from=${2:+--from=$2}
days() { raftmetrics query "$1" --agg "$2" --window 1d $from --to now-2d/d -o csv | sed "1d; s/^/$3,/"; }
summaries=$(sed 's/#.*//' "$1" | tr -d "\"'" | grep -o 'record *: *[^,}[:space:]]*' | sed 's/record *: *//; s/^$/unnamed/')
[ "$summaries" ] || { echo "found no summary in '$1'"; exit 1; }
for summary in $summaries; do
  case $summary in
    *:min:1h) join=min ;;
    *:max:1h) join=max ;;
    *:sum:1h | *:count:1h | *:increase:1h | *:delta:1h) join=sum ;;
    *) echo "$summary cannot be compared: record min, max, sum, count, increase or delta"; failed=1; continue ;;
  esac
  name=${summary%:1h}
  { days "$summary" $join summary; days "${name%:*}" "${name##*:}" original; } | awk -F, -v name="$summary" '
    $1 == "summary" { kept[$2] = $3; next }
    { days++ }
    ($2 in kept) && (kept[$2] - $3)^2 <= ($3 / 1e9)^2 { equal++; next }
    { print name, "has", ($2 in kept ? kept[$2] : "nothing"), "for", $3, "on", substr($2, 1, 10) }
    END { print name ":", equal + 0, "of", days + 0, "days agree"; exit (!days || equal < days) }' || failed=1
done
[ -z "$failed" ] && echo "all summaries agree"
