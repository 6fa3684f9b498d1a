#!/bin/sh
# compare-totals.sh [FLAGS] compares each metric's count and sum with ./totals.json, up to the time in ./cutoff.
# The flags go to raftmetrics query. docs/migration-other.md has the steps that write both files.
to=$(jq -r '. - 1 | todate | sub("Z"; ".999999Z")' cutoff) && [ "$to" ] || exit 1
jq -rs 'group_by(.name)[] | "\(map(.count) | add + 0) \(map(.sum) | add + 0) \(.[0].name)"' totals.json |
  while read -r count sum name; do
    [ "$count" != 0 ] || continue
    ours=$(raftmetrics query "$name" --agg count,sum,min,max --to "$to" -o csv "$@" | sed 1d)
    printf '%s\n' "$count,$sum,${ours:-0,0,0,0},$name"
  done | awk -F, '
    $1 == $3 && ($2 - $4)^2 <= ($1 / 1e11)^2 * ($5^2 + $6^2) { equal++; next }
    { print $7, "has", $3, "samples with the sum", $4, "instead of", $1, "with", $2 }
    END { print equal + 0, "of", NR, "metrics agree"; if (!NR || equal < NR) exit 1; print "all totals agree" }'
