package httpapi

import (
	"bytes"
	"context"
	"flag"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/rs/zerolog"
	"go.uber.org/goleak"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/application/summary"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

var rewrite = flag.Bool("rewrite", false, "write golden files instead of comparing with them")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const token = "a-token-that-must-not-be-logged"

// Clients depend on these names.
const (
	headerLevel      = "X-RaftMetrics-Level"
	headerNext       = "X-RaftMetrics-Next"
	contentTypeArrow = "application/vnd.apache.arrow.stream"
	contentTypeTar   = "application/x-tar"
)

// received is the time of receipt in these tests.
const received = metric.Timestamp(1_722_513_600_000_000) // 2024-08-01T12:00:00Z

// rig is a server over mocks, with its captured log.
type rig struct {
	memory queryMemory
	*Server
	senders     *inboundmock.MockSenders
	separations *inboundmock.MockSeparations

	recorder   *inboundmock.MockRecorder
	queries    *inboundmock.MockQueries
	statements *inboundmock.MockStatements
	health     *inboundmock.MockHealthReporter
	cluster    *inboundmock.MockCluster
	storage    *inboundmock.MockStorage
	running    *watcher
	rules      *fakeRules
	dashboards fakeDashboards
	deletions  fakeDeletions
	importer   fixedImporter
	log        *syncBuffer
}

// syncBuffer collects log lines from several goroutines.
type syncBuffer struct {
	mu struct {
		sync.Mutex
		bytes.Buffer
	}
}

func (b *syncBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.Buffer.Write(line)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.Buffer.String()
}

const rejectedRead = 100

// rejectPushdown leaves every aggregation to the engine, and reports rejectedRead samples as read.
func rejectPushdown(_ context.Context, req inbound.PushdownRequest) (rangefunc.Result, error) {
	response := make(rangefunc.Result, len(req.Query.Parts()))
	for i := range response {
		response[i].Rejected, response[i].SamplesRead = true, rejectedRead
	}
	return response, nil
}

// queryMemory is the 100 MiB memory budget of a rig's queries. It records the peak usage.
type queryMemory struct{ held, peak int64 }

func (m *queryMemory) Take(bytes int64) error {
	m.peak = max(m.peak, m.held+bytes)
	if m.held+bytes > 100<<20 {
		return fault.New(fault.Unprocessable, "question_too_large", "too large")
	}
	m.held += bytes
	return nil
}

func (m *queryMemory) reserve(context.Context) (aggregate.MemoryBudget, func(), error) {
	scope := outbound.NewMemoryScope(m)
	return scope, scope.Release, nil
}

func newRig(tb testing.TB, change func(*Config)) *rig {
	tb.Helper()
	ctrl := gomock.NewController(tb)
	rg := &rig{
		recorder:   inboundmock.NewMockRecorder(ctrl),
		queries:    inboundmock.NewMockQueries(ctrl),
		statements: inboundmock.NewMockStatements(ctrl),
		health:     inboundmock.NewMockHealthReporter(ctrl),
		cluster:    inboundmock.NewMockCluster(ctrl),
		storage:    inboundmock.NewMockStorage(ctrl),
		running:    &watcher{MockRunning: inboundmock.NewMockRunning(ctrl)},
		rules:      &fakeRules{Rules: &oneFile{file: inbound.RuleFile{Name: "a"}}},
		dashboards: fakeDashboards{},
		log:        &syncBuffer{},

		senders:     inboundmock.NewMockSenders(ctrl),
		separations: inboundmock.NewMockSeparations(ctrl),
	}
	rg.senders.EXPECT().EntriesOf(gomock.Any()).AnyTimes()
	rg.senders.EXPECT().Compare(gomock.Any(), gomock.Any()).AnyTimes()
	rg.senders.EXPECT().TagDatabase(gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes()
	config := Config{
		Tokens: access.NewTokens(),
		Metrics: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Write([]byte("raftmetrics_samples_recorded_total 17\n"))
		}),
		Health:  rg.health,
		Process: &fakeProcess{},
		Logger:  zerolog.New(rg.log),
	}
	config.Tokens.AddAdmin("admin", token)
	if change != nil {
		change(&config)
	}
	var err error
	if rg.Server, err = New(config); err != nil {
		tb.Fatal(err)
	}
	rg.queries.EXPECT().Pushdown(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(rejectPushdown)
	rg.queries.EXPECT().Reserve(gomock.Any()).AnyTimes().DoAndReturn(rg.memory.reserve)
	clock := outboundmock.NewMockClock(ctrl)
	clock.EXPECT().Now().AnyTimes().Return(received.Time())
	notifying, routed := &notifications{}, &routedAlerts{}
	err = rg.SetPorts(Ports{
		Recorder: rg.recorder, Queries: rg.queries, Statements: rg.statements, Cluster: rg.cluster, Storage: rg.storage,
		Running: rg.running, Rules: rg.rules, Targets: rg.rules, Dashboards: rg.dashboards,
		Senders: rg.senders, Separations: rg.separations,
		Archive: fixedArchive{}, Importer: &rg.importer,
		Deletions: &rg.deletions, Notifications: notifying, Routing: routed, Now: received.Time,
		Summaries: summary.Service{
			Rules: rg.rules, Routing: routed, Notifications: notifying, Queries: rg.queries, Clock: clock,
		},
	})
	if err != nil {
		tb.Fatal(err)
	}
	return rg
}

// replacePorts connects other use cases to a rig that is not serving.
func (rg *rig) replacePorts(tb testing.TB, change func(*Ports)) {
	tb.Helper()
	ports := rg.ports
	change(&ports)
	if err := rg.SetPorts(ports); err != nil {
		tb.Fatal(err)
	}
}

// request returns an authorized request. headers are name, value pairs.
func request(method, target, body string, headers ...string) *http.Request {
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	if body == "" {
		r.Body = http.NoBody
	}
	r.Header.Set("Authorization", "Bearer "+token)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	return r
}

func (rg *rig) do(r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	rg.ServeHTTP(w, r)
	return w
}

// acceptWrites makes the recorder accept any number of writes.
func (rg *rig) acceptWrites() {
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(reply)
}

// golden compares got with testdata/<name>, or writes it there with -rewrite.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *rewrite {
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("%v (write it with -rewrite)", err)
	}
	if got != string(want) {
		t.Errorf("%s: got\n%s\nwant\n%s\nif the change is intended, write the file with -rewrite and review its diff",
			path, got, want)
	}
}

func closeNow(tb testing.TB, c io.Closer) {
	tb.Helper()
	if err := c.Close(); err != nil {
		tb.Errorf("close: %v", err)
	}
}

func sample(tb testing.TB, key string, at metric.Timestamp, value float64) metric.Sample {
	tb.Helper()
	series, err := metric.ParseSeriesKey(key)
	if err != nil {
		tb.Fatal(err)
	}
	s, err := metric.NewSample(series, at, value)
	if err != nil {
		tb.Fatal(err)
	}
	return s
}

var healthy = inbound.Health{
	Status: inbound.Healthy, Ready: true, Message: "worker-1 is operational", NodeID: "worker-1",
	Role: "embedded", Shards: 8,
}
