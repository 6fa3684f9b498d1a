package history

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/format/promtsdb"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// replicaFinder finds the external labels that may mark replicas. Thanos removes those when it queries, but its blocks
// do not say which they are. The zero value is ready.
type replicaFinder struct {
	blocks   []labeledBlock // of all directories so far
	reported []string
}

type labeledBlock struct {
	begin, end int64 // as in promtsdb.Part
	external   labels.Labels
}

// add returns the further labels in which alone two overlapping blocks differ.
func (f *replicaFinder) add(parts []promtsdb.Part) []string {
	for _, p := range parts {
		f.blocks = append(f.blocks, labeledBlock{p.Begin(), p.End(), labels.FromMap(promtsdb.ExternalLabels(p))})
	}
	slices.SortFunc(f.blocks, func(a, b labeledBlock) int { return cmp.Compare(a.begin, b.begin) })
	known := len(f.reported)
	// Of the blocks that agree in all labels but one, it is enough to remember the one that ends last.
	type stream struct{ label, others string }
	latest := map[stream]labeledBlock{}
	for _, b := range f.blocks {
		b.external.Range(func(l labels.Label) {
			key := stream{l.Name, labels.NewBuilder(b.external).Del(l.Name).Labels().String()}
			before, found := latest[key]
			overlaps := found && before.end > b.begin
			if overlaps && before.external.Get(l.Name) != l.Value && !slices.Contains(f.reported, l.Name) {
				f.reported = append(f.reported, l.Name)
			}
			if !found || b.end > before.end {
				latest[key] = b
			}
		})
	}
	return f.reported[known:]
}

// replicaLabel matches the names that Thanos and the Prometheus Operator use, such as replica, prometheus_replica and
// receive_replica. Other labels, such as cluster, usually tell different sources apart.
var replicaLabel = regexp.MustCompile(`(?i)^(\w+_)?replica(_id|_name)?$`)

// rejectReplicas returns an error if one of the labels that add has found marks replicas.
func rejectReplicas(names []string) error {
	i := slices.IndexFunc(names, replicaLabel.MatchString)
	if i < 0 {
		return nil
	}
	return fault.Newf(
		fault.Unprocessable,
		"replica_blocks",
		"overlapping blocks differ only in the external label %s, "+
			"so sums would count each sample once for each replica; run `thanos compact "+
			"--deduplication.replica-label=%[1]s` on your copy of the bucket, with --deduplication.func=penalty for a pair "+
			"of Prometheus servers, and import that; if they are no replicas, import the blocks of each with its own command",
		names[i],
	)
}
