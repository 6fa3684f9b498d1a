package rpc

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/weight"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// selection is the matchers of one selector in a message.
type selection = []*workerpb.Matcher

// admit begins a read of another node, before its selections are decoded. That of a client waits until they may be.
// Unless it returns an error, which is for the wire, the caller must call end.
func (s *Server) admit(ctx context.Context, selections ...selection) (_ context.Context, end func(), err error) {
	ctx, cancel := withDefaultTimeout(ctx)
	if workload.Of(ctx) != workload.Clients {
		return ctx, cancel, nil
	}
	ctx, ticket := s.gate.Open(ctx, admit.Options{})
	end = func() {
		ticket.Close()
		cancel()
	}
	bytes, patterns := weighSelections(selections)
	ticket.Keep(bytes)
	if err := ticket.Add(2*bytes + patterns); err != nil { // lists are copied
		end()
		return nil, nil, encodeFault(err)
	}
	return ctx, end, nil
}

// weighSelections returns the memory of selections in their message, and the weight of their patterns.
func weighSelections(selections []selection) (bytes, patterns int64) {
	const matcherBytes, stringBytes = 128, 16
	for i, matchers := range selections {
		isNew := i == 0 || !isSameSelection(matchers, selections[i-1])
		for _, m := range matchers {
			op := metric.MatcherOp(m.GetOp())
			bytes += matcherBytes
			for _, value := range m.GetValues() {
				bytes += int64(stringBytes + len(value))
				if isNew && (op == metric.MatchPattern || op == metric.MatchNotPattern) {
					patterns += weight.OfMatcher(value)
				}
			}
		}
	}
	return bytes, patterns
}

// selectionsOf returns the selections of selectors or parts.
func selectionsOf[M interface{ GetMatchers() selection }](list []M) []selection {
	selections := make([]selection, len(list))
	for i, m := range list {
		selections[i] = m.GetMatchers()
	}
	return selections
}

func isSameSelection(a, b selection) bool {
	return slices.EqualFunc(a, b, func(a, b *workerpb.Matcher) bool {
		return a.GetKey() == b.GetKey() && a.GetOp() == b.GetOp() && slices.Equal(a.GetValues(), b.GetValues())
	})
}

// selectionDecoder compiles a run of equal selections once. A selector that matches many metrics arrives as one
// selector for each.
type selectionDecoder struct {
	last    selection
	decoded metric.Matchers
}

func (d *selectionDecoder) decode(next selection) (metric.Matchers, error) {
	if isSameSelection(next, d.last) {
		return d.decoded, nil
	}
	decoded, err := decodeMatchers(next)
	if err == nil {
		*d = selectionDecoder{last: next, decoded: decoded}
	}
	return decoded, err
}
