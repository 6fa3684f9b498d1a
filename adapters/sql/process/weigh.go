package process

import (
	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/weight"
)

// weighRequest returns the weight of what the node parses and compiles while it serves a request. That of a scan is
// not included, since it lasts for several requests.
func weighRequest(r *wire.Request) int64 {
	switch {
	case r.Count != nil:
		return weighSelect(r.Count)
	case r.Aggregate != nil:
		return weighSelect(&r.Aggregate.Select)
	case r.Newest != nil:
		return weighSelect(&r.Newest.Groups.Select)
	case r.PromQL != nil:
		return weight.OfText(min(len(r.PromQL.Text), promql.QueryBytesMax)) + promql.WeighPatterns(r.PromQL.Text)
	case r.AggregateTable != nil:
		return weight.OfText(len(r.AggregateTable.Query)) + params.WeighPatterns(r.AggregateTable.Query)
	}
	return 0
}

func weighSelect(s *wire.Select) int64 {
	var patterns int64
	for _, m := range s.Tags {
		if m.Pattern != "" {
			patterns += weight.OfMatcher(m.Pattern)
		}
	}
	return int64(s.Bytes()) + min(patterns, weight.PatternsMax)
}
