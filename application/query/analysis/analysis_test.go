package analysis_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/query/analysis"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

// engine runs statements as a test says.
type engine func(ctx context.Context, source outbound.TableSource, to io.Writer) error

func (e engine) RunStatement(
	ctx context.Context, _ statement.Statement, source outbound.TableSource, to io.Writer,
) error {
	return e(ctx, source, to)
}

// reader has the metric cpu, whose series have the tags, and plain, whose only series has none.
type reader struct {
	inbound.Queries
	tags []string
}

func (r reader) ListSeries(_ context.Context, req inbound.ListRequest) (inbound.Listed, error) {
	l := req.Listing
	switch {
	case l.Metric().String() == "cpu" && l.Kind() == metric.ListTagKeys:
		return inbound.Listed{Items: r.tags[:min(len(r.tags), l.Limit())], Truncated: len(r.tags) > l.Limit()}, nil
	case l.Kind() == metric.ListMetrics && l.Metric().IsZero():
		return inbound.Listed{Items: []string{"cpu", "plain"}}, nil
	case l.Metric().String() == "plain" && l.Kind() == metric.ListMetrics:
		return inbound.Listed{Items: []string{"plain"}}, nil
	}
	return inbound.Listed{}, nil
}

// evaluator reads three samples for each query, which has no result.
type evaluator struct{}

func (evaluator) Evaluate(
	context.Context, statement.PromQL, consistency.Requirement, outbound.ResultFunc,
) (int64, []string, error) {
	return 3, nil, nil
}

func request(t *testing.T) inbound.StatementRequest {
	t.Helper()
	s, err := statement.New("SELECT 1", statement.JSON)
	if err != nil {
		t.Fatal(err)
	}
	return inbound.StatementRequest{Statement: s}
}

func TestTables(t *testing.T) {
	name := func(text string) metric.Metric {
		m, err := metric.New(text)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	r := reader{tags: []string{"host", "zone"}}
	use := func(ctx context.Context, source outbound.TableSource, _ io.Writer) error {
		for text, want := range map[string][]string{"cpu": r.tags, "plain": nil, "none": nil} {
			keys, exists, err := source.TagKeys(ctx, name(text))
			if !slices.Equal(keys, want) || exists != (text != "none") || err != nil {
				t.Errorf("%s: %q %v %v, want %q", text, keys, exists, err, want)
			}
		}
		if names, err := source.Metrics(ctx); !slices.Equal(names, []string{"cpu", "plain"}) || err != nil {
			t.Errorf("%q %v, want both metrics", names, err)
		}
		_, failed := source.PromQL(ctx, statement.PromQL{Text: "up"}, nil)
		return failed
	}
	n, err := analysis.New(r, evaluator{}, engine(use)).RunStatement(t.Context(), request(t), io.Discard)
	if n != 3 || err != nil {
		t.Errorf("read %d samples, %v, want 3", n, err)
	}
	wide := func(ctx context.Context, source outbound.TableSource, _ io.Writer) error {
		_, _, err := source.TagKeys(ctx, name("cpu"))
		return err
	}
	r.tags = make([]string, statement.TagsMax+1)
	_, err = analysis.New(r, nil, engine(wide)).RunStatement(t.Context(), request(t), io.Discard)
	if !errors.Is(err, statement.ErrTooWide) {
		t.Errorf("%v, want %v", err, statement.ErrTooWide)
	}
}

// TestStatementsWait has more statements than may run: the others begin when one ends, or end at their deadline.
func TestStatementsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end, begun := make(chan struct{}), 0
		s := analysis.New(reader{}, nil, engine(func(context.Context, outbound.TableSource, io.Writer) error {
			begun++
			<-end
			return nil
		}))
		ended := make(chan error)
		run := func(ctx context.Context) {
			_, err := s.RunStatement(ctx, request(t), io.Discard)
			ended <- err
		}
		for range analysis.RunningMax + 1 {
			go run(t.Context())
			synctest.Wait()
		}
		if begun != analysis.RunningMax {
			t.Errorf("%d statements run, want %d", begun, analysis.RunningMax)
		}
		late, cancelLate := context.WithTimeout(t.Context(), time.Second)
		defer cancelLate()
		go run(late)
		if err := <-ended; !errors.Is(err, analysis.ErrTimeout) {
			t.Errorf("%v, want %v", err, analysis.ErrTimeout)
		}
		gone, cancel := context.WithCancel(t.Context())
		go run(gone)
		synctest.Wait()
		cancel()
		if err := <-ended; fault.KindOf(err) != fault.Canceled {
			t.Errorf("%v, want Canceled", err)
		}
		close(end)
		for range analysis.RunningMax + 1 {
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
		if begun != analysis.RunningMax+1 {
			t.Errorf("%d statements ran, want %d", begun, analysis.RunningMax+1)
		}
	})
}

func TestWriteSamples(t *testing.T) {
	var found []rawdata.Series
	for _, key := range []string{`cpu{host="a",zone="x"}`, `cpu{az="1"}`} {
		series, err := metric.ParseSeriesKey(key)
		if err != nil {
			t.Fatal(err)
		}
		found = append(found, rawdata.Series{Series: series})
	}
	s := analysis.New(reader{}, nil, engine(func(ctx context.Context, source outbound.TableSource, _ io.Writer) error {
		keys, exists, err := source.TagKeys(ctx, metric.Metric{})
		if !slices.Equal(keys, []string{"az", "host", "zone"}) || !exists || err != nil {
			t.Errorf("%q %v %v, want the tags of all series", keys, exists, err)
		}
		passed := 0
		more, err := source.Scan(rawdata.Selector{}).Next(ctx, func(*rawdata.Series) error { passed++; return nil })
		if err != nil || more || passed != len(found) {
			t.Errorf("%d series, %v, %v, want the samples as one page", passed, more, err)
		}
		return statement.ErrTooLarge
	}))
	if err := s.WriteSamples(t.Context(), statement.Samples{Series: found}, statement.Parquet,
		io.Discard); !errors.Is(err, statement.ErrTooLarge) {
		t.Errorf("%v, want the engine's error", err)
	}
}

// TestReadErrorsReachTheClient checks that a statement fails with the error of its reads, such as a missing quorum.
func TestReadErrorsReachTheClient(t *testing.T) {
	queries := inboundmock.NewMockQueries(gomock.NewController(t))
	queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).
		Return(inbound.Listed{}, fault.New(fault.Unavailable, "no_leader", "shard 1 has no leader"))
	describe := engine(func(ctx context.Context, source outbound.TableSource, _ io.Writer) error {
		_, err := source.Metrics(ctx)
		return err
	})
	_, err := analysis.New(queries, evaluator{}, describe).RunStatement(t.Context(), request(t), io.Discard)
	if fault.KindOf(err) != fault.Unavailable || fault.From(err).Code() != "no_leader" {
		t.Errorf("RunStatement=%v, want no_leader", err)
	}
}

var errStore = fault.New(fault.Unavailable, outbound.CodeObjectStore, "the store is down")

// withoutStore is a reader whose listings omit the archive.
type withoutStore struct{ reader }

func (w withoutStore) ListSeries(ctx context.Context, req inbound.ListRequest) (inbound.Listed, error) {
	if !req.AllowPartial {
		return inbound.Listed{}, errStore
	}
	listed, err := w.reader.ListSeries(ctx, req)
	listed.OmittedDays = errStore
	return listed, err
}

func TestStatementWithoutTheStore(t *testing.T) {
	f := func(result, want error) {
		t.Helper()
		var warnings []string
		req := request(t)
		req.Warn = func(w []string) { warnings = w }
		use := func(ctx context.Context, source outbound.TableSource, _ io.Writer) error {
			_, err := source.Metrics(ctx)
			source.Warn(nil)
			return errors.Join(err, result)
		}
		_, err := analysis.New(withoutStore{}, nil, engine(use)).RunStatement(t.Context(), req, io.Discard)
		if !errors.Is(err, want) || len(warnings) != 1 {
			t.Errorf("%v with the warnings %q, want %v with one", err, warnings, want)
		}
	}
	f(nil, nil)
	f(statement.ErrTooLarge, statement.ErrTooLarge)
	f(fault.New(fault.Invalid, "invalid_statement", "no such column"), errStore)
}
