package recovery_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/application/backup/recovery"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// left is what is left of a node in a cluster of a, b and c with one shard.
type left struct {
	node       string
	membership outbound.Membership
	file       *recovery.File // nil: none
	log        entries
	logErr     error
	diverged   []shard.ID
	loss       shard.Loss // of the file, which is damaged unless this is zero
}

func newLeft(t *testing.T, node string, log entries) *left {
	t.Helper()
	founding, err := meta.EncodeState(states.New(t, "a", "b", "c"))
	if err != nil {
		t.Fatal(err)
	}
	return &left{node: node, membership: outbound.Membership{ClusterID: "c1", Founding: founding}, log: log}
}

func (l *left) Path() string                  { return "/data/" + l.node }
func (l *left) Diverged() ([]shard.ID, error) { return l.diverged, nil }

func (l *left) NodeID() (string, error) { return l.node, nil }
func (l *left) State() ([]byte, error)  { return nil, nil }
func (l *left) Membership() (outbound.Membership, bool, error) {
	return l.membership, l.membership.ClusterID != "", nil
}

func (l *left) LoadMeta(context.Context) (outbound.AppliedState, error) {
	return outbound.AppliedState{}, nil
}

func (l *left) Logs() (recovery.Logs, error) {
	if l.logErr != nil {
		return nil, l.logErr
	}
	return l.log, nil
}

func (l *left) Paths(shard.ID) ([]string, error) {
	if l.file == nil {
		return nil, nil
	}
	return []string{l.node}, nil
}

func (l *left) ReadFile(_ context.Context, path, _ string, _ shard.ID) (recovery.File, error) {
	if path == l.node && !l.loss.IsZero() {
		return recovery.File{}, fault.New(fault.Corrupt, "shard_corrupt", "a wrong checksum")
	}
	return *l.file, nil
}

func (l *left) SalvageFile(_ context.Context, path, _ string, _ shard.ID) (string, shard.Loss, error) {
	return path + ", salvaged", l.loss, nil
}

// sealedFiles are those of each head.
var sealedFiles = []shard.SealedFile{{Bytes: 4}}

// fileBytes is the size of each file.
const fileBytes = 9

func (l *left) FileBytes(string) int64 { return fileBytes }

func (l *left) OpenFile(_ context.Context, path string) ([]shard.SealedFile, io.ReadCloser, error) {
	return sealedFiles, io.NopCloser(strings.NewReader("file of " + path)), nil
}

// entries are a log from index 2 on: the entry that founds a Raft group has no command.
type entries []inbound.Entry

func (e entries) Extent(shard.ID) (outbound.LogExtent, bool, error) {
	return outbound.LogExtent{Start: 1, Last: uint64(len(e) + 1), Term: 1}, true, nil
}

func (e entries) History(shard.ID) (history shard.History, _ error) {
	for _, entry := range e {
		history = append(history, shard.LogPoint{Index: entry.Index, Term: entry.Term})
	}
	return history, nil
}

func (e entries) Replay(_ shard.ID, after uint64, _ time.Duration, apply func([]inbound.Entry) error) error {
	return apply(e[after-1:])
}

// writes returns a log that registers a session and writes so many samples of cpu, with the values 1, 2, ….
func writes(samples int) entries {
	log := entries{{Index: 2, Term: 1, Commands: [][]byte{command.EncodeRegister(0)}}}
	for i := 1; i <= samples; i++ {
		var f command.Frame
		f.EncodeWrite(command.Identity{}, outbound.Columns{
			Keys: []string{"cpu"}, Series: []uint32{0}, Timestamps: []int64{int64(i)}, Values: []float64{float64(i)},
		})
		data := f.Seal(command.Header{Session: 1, Sequence: uint64(i), Lowest: uint64(i)})
		log = append(log, inbound.Entry{Index: uint64(i + 2), Term: 1, Commands: [][]byte{data}})
	}
	return log
}

// builder is a new node in memory.
type builder struct {
	disk     *memory.Disk
	placed   []string
	placeErr error
	finished bool
	archive  archive.State
}

func (b *builder) PlaceShard(_ context.Context, _ shard.ID, sealed []shard.SealedFile, data io.Reader) error {
	if !slices.Equal(sealed, sealedFiles) {
		return errors.New("the shard is placed without its sealed files")
	}
	content, err := io.ReadAll(data)
	b.placed = append(b.placed, string(content))
	return errors.Join(err, b.placeErr)
}

func (b *builder) Storage() (outbound.Storage, error) {
	return memory.New(memory.Options{Disk: b.disk}), nil
}

func (b *builder) InheritArchive(state archive.State) error {
	b.archive = state
	return nil
}

func (b *builder) Finish(context.Context) error {
	b.finished = true
	return nil
}

// progress counts bytes.
type progress struct{ total, done int64 }

func (*progress) Step(string, ...any)  {}
func (p *progress) Expect(total int64) { p.total = total }
func (p *progress) Count(bytes int64)  { p.done += bytes }

func surveyed(t *testing.T, nodes ...*left) *recovery.Recovery {
	t.Helper()
	r := &recovery.Recovery{Timer: states.Clock{}}
	for _, n := range nodes {
		if err := r.Add(t.Context(), n.node, n); err != nil {
			t.Fatal(err)
		}
	}
	p := &progress{}
	if err := r.Survey(t.Context(), p); err != nil || p.done != p.total {
		t.Fatalf("Survey=%v after %d of %d bytes", err, p.done, p.total)
	}
	return r
}

// TestTheLongestLogIsReplayed has three nodes: one is behind, and one has lost its log.
func TestTheLongestLogIsReplayed(t *testing.T) {
	c := newLeft(t, "c", nil)
	c.logErr = fault.New(fault.Corrupt, "log_lost", "it has no Raft log")
	r := surveyed(t, newLeft(t, "a", writes(2)), newLeft(t, "b", writes(3)), c)
	var out strings.Builder
	missing, err := r.Show(&out)
	if err != nil || missing != nil {
		t.Fatalf("Show=%v, %v, want a replica of the shard", missing, err)
	}
	for _, want := range []string{
		"a at 4, behind", "c damaged (it has no Raft log)",
		"1 of 1 shards have a replica. All nodes of the cluster are here",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out.String())
		}
	}
	to := &builder{disk: memory.NewDisk()}
	if err := r.Fill(t.Context(), to, &progress{}); err != nil || !to.finished || to.placed != nil {
		t.Fatalf("Fill=%v, finished %v, placed %q", err, to.finished, to.placed)
	}
	again := memory.New(memory.Options{Disk: to.disk}) // has what is durable
	state, err := again.Open(t.Context(), 0)
	if err != nil || state.Index != 5 {
		t.Fatalf("the new node has the log up to %d, %v, want 5", state.Index, err)
	}
	name, err := metric.New("cpu")
	if err != nil {
		t.Fatal(err)
	}
	if s, found, err := again.Latest(t.Context(), []shard.ID{0}, reads.Latest{Metric: name}); err != nil || !found ||
		s.Value() != 3 {
		t.Errorf("Latest=%v, %v, %v, want the last sample", s, found, err)
	}
}

func TestTheLeastDamagedFileIsUsed(t *testing.T) {
	lost := func(samples int64) shard.Loss { return shard.Loss{Gaps: []shard.Gap{{To: 1e6, Samples: samples}}} }
	f := func(wantFile, wantListed string, losses ...shard.Loss) {
		t.Helper()
		var nodes []*left
		for i, loss := range losses {
			n := newLeft(t, "abc"[i:i+1], nil)
			n.file = &recovery.File{Index: 9, Term: 1}
			n.loss = loss
			nodes = append(nodes, n)
		}
		r, to := surveyed(t, nodes...), &builder{}
		var out strings.Builder
		missing, err := r.Show(&out)
		if err = errors.Join(err, r.Fill(t.Context(), to, &progress{})); err != nil {
			t.Fatal(err)
		}
		if to.placed[0] != wantFile || !strings.Contains(out.String(), wantListed) ||
			(missing == nil) != (wantListed == "") {
			t.Errorf("placed %q, incomplete shards %v:\n%s", to.placed, missing, out.String())
		}
	}
	f("file of c", "", lost(5), shard.Loss{LogUnusable: true}, shard.Loss{})
	f("file of b, salvaged", "Shard 0 lacks 2 samples between 1970-01-01T00:00:00Z and", lost(5), lost(2), lost(3))
	f("file of a, salvaged", "since its last flush", shard.Loss{LogUnusable: true})
	headless := shard.Loss{HeadLost: true, LogUnusable: true}
	f("file of a, salvaged", "Deleted samples may have returned", headless)
	f("file of b, salvaged", "Shard 0 lacks 5 samples", headless, lost(5), headless)
}

// TestLateScrapesAreReplayed has a scrape after one of a later slot, for which the state machine reads what is stored.
func TestLateScrapesAreReplayed(t *testing.T) {
	log := writes(3)
	var f command.Frame
	f.EncodeWrite(command.Identity{}, outbound.Columns{
		Keys: []string{"cpu"}, Series: []uint32{0}, Timestamps: []int64{0}, Values: []float64{7},
		Rule: write.Scrape(target.Slot{Until: 2}),
	})
	log = append(log, inbound.Entry{
		Index: 6, Term: 1, Commands: [][]byte{f.Seal(command.Header{Session: 1, Sequence: 4, Lowest: 4})},
	})
	to := &builder{disk: memory.NewDisk()}
	if err := surveyed(t, newLeft(t, "a", log)).Fill(t.Context(), to, &progress{}); err != nil {
		t.Fatal(err)
	}
	if state, err := memory.New(memory.Options{Disk: to.disk}).Open(t.Context(), 0); err != nil || state.Index != 6 {
		t.Errorf("the new node has the log up to %d, %v, want 6", state.Index, err)
	}
}

// TestAFileThatIsEnoughIsPlaced has a file with all that the logs have, and a builder that fails at the second try.
func TestAFileThatIsEnoughIsPlaced(t *testing.T) {
	a := newLeft(t, "a", nil)
	a.logErr = errors.New("unreadable")
	a.file = &recovery.File{Index: 9, Term: 1}
	r := surveyed(t, a)
	to := &builder{}
	p := &progress{}
	if err := r.Fill(t.Context(), to, p); err != nil || !to.finished || len(to.placed) != 1 ||
		to.placed[0] != "file of a" {
		t.Errorf("Fill=%v, finished %v, placed %q, want the file of a", err, to.finished, to.placed)
	}
	if p.total != fileBytes || p.done != fileBytes {
		t.Errorf("%d of %d bytes are done, want %d", p.done, p.total, fileBytes)
	}
	full := &builder{placeErr: errors.New("disk full")}
	if err := r.Fill(t.Context(), full, &progress{}); !errors.Is(err, full.placeErr) ||
		!strings.Contains(err.Error(), "recover shard 0") || full.finished {
		t.Errorf("Fill=%v, finished %v, want the shard that failed", err, full.finished)
	}
}

// TestDirectoriesAreOfOneCluster adds one without a cluster, and one of another.
func TestDirectoriesAreOfOneCluster(t *testing.T) {
	r := &recovery.Recovery{Timer: states.Clock{}}
	if err := r.Add(t.Context(), "a", newLeft(t, "a", nil)); err != nil {
		t.Fatal(err)
	}
	for cluster, code := range map[string]string{"": "no_member", "c2": "other_cluster"} {
		b := newLeft(t, "b", nil)
		b.membership.ClusterID = cluster
		if err := r.Add(t.Context(), "b", b); fault.From(err).Code() != code {
			t.Errorf("cluster %q: %v, want %s", cluster, err, code)
		}
	}
}

// mockedBuilder is a builder whose storage flushes through a mock.
type mockedBuilder struct {
	builder
	keeper outbound.ShardKeeper
}

type mockedStorage struct {
	outbound.Storage
	keeper outbound.ShardKeeper
}

func (b *mockedBuilder) Storage() (outbound.Storage, error) {
	return mockedStorage{memory.New(memory.Options{}), b.keeper}, nil
}

func (s mockedStorage) Flush(ctx context.Context, id shard.ID) (uint64, error) {
	return s.keeper.Flush(ctx, id)
}

// TestAFailedFlushLeavesTheNodeUnfinished checks that a node is not declared complete without its replayed samples.
func TestAFailedFlushLeavesTheNodeUnfinished(t *testing.T) {
	full, keeper := errors.New("the disk is full"), outboundmock.NewMockShardKeeper(gomock.NewController(t))
	keeper.EXPECT().Flush(gomock.Any(), shard.ID(0)).Return(0, full)
	to := &mockedBuilder{keeper: keeper}
	err := surveyed(t, newLeft(t, "a", writes(2))).Fill(t.Context(), to, &progress{})
	if !errors.Is(err, full) || to.finished {
		t.Errorf("Fill=%v, finished %v, want the error of the flush", err, to.finished)
	}
}
