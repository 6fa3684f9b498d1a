package promql

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// archivedStore marks all series as archived, and defers them as if they were a thousand times as long. It records the
// longest time of which a batch was read.
type archivedStore struct {
	*store
	longest time.Duration
}

func (s *archivedStore) Samples(ctx context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
	if first := req.Query.Selectors()[0]; len(first.Keys) > 0 {
		s.longest = max(s.longest, first.Range.To().Time().Sub(first.Range.From().Time()))
	}
	req.Query = req.Query.Deferring(min(req.Query.InlineMax(), 1))
	result, release, err := s.store.Samples(ctx, req)
	for _, found := range result {
		for i := range found {
			found[i].Archived = true
			found[i].Deferred.Samples *= 1000
		}
	}
	return result, release, err
}

func TestEngineReadsTheArchiveInSlicesOfDays(t *testing.T) {
	t.Parallel()
	const end = 30 * 24 * hour
	s := deltaStore(t)
	a := s.AppenderV2(t.Context())
	for at := int64(0); at < end; at += hour {
		for i := range 20 {
			ls := labels.FromStrings("__name__", "m", "i", strconv.Itoa(i))
			if _, err := a.Append(
				0,
				ls,
				0,
				deltaEpoch+at,
				float64(at%97),
				nil,
				nil,
				storage.AppendV2Options{},
			); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := a.Commit(); err != nil {
		t.Fatal(err)
	}
	f := func(text string, wantSliced bool) {
		t.Helper()
		archived := &archivedStore{store: s}
		sliced := adapter.New(archived, adapter.Options{MemoryBytesMax: 256 << 20})
		q := deltaQuery(text, 0, end, 12*hour)
		points := compareResponses(t, q, adapter.New(s, adapter.Options{}), sliced)
		if points == 0 || (archived.longest < 6*24*time.Hour) != wantSliced {
			t.Errorf(
				"%s: %d points from batches of up to %v, want sliced %v",
				text,
				points,
				archived.longest,
				wantSliced,
			)
		}
	}
	f("absent_over_time(m[12h]) or sum(m)", true)
	f("absent_over_time(m[10d]) or sum(m)", false)
	f("absent_over_time(m[12h]) or sum(m @ start())", false)
}
