package apply_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/apply"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

func deletion(t *testing.T, name string) outbound.Deletion {
	t.Helper()
	n, err := metric.New(name)
	if err != nil {
		t.Fatal(err)
	}
	return outbound.Deletion{Metric: n, Range: calendar.AllTime()}
}

func remove(h command.Header, d outbound.Deletion) []byte {
	var f command.Frame
	f.EncodeDelete(d)
	return f.Seal(h)
}

// forgetful is a rig's storage, of which a mock deletes.
type forgetful struct {
	*rig
	remover *outboundmock.MockShardWriter
}

func (f forgetful) Delete(ctx context.Context, id shard.ID, d outbound.Deletion) (bool, error) {
	return f.remover.Delete(ctx, id, d)
}

func (f forgetful) Retain(ctx context.Context, id shard.ID, c metric.Cutoffs) error {
	return f.remover.Retain(ctx, id, c)
}

// forgetting returns a rig with a mock that forgets.
func forgetting(t *testing.T) (*rig, *outboundmock.MockShardWriter) {
	t.Helper()
	r := newRig(t, apply.Limits{})
	remover := outboundmock.NewMockShardWriter(gomock.NewController(t))
	r.machine = apply.New(optionsOver(forgetful{r, remover}))
	if err := r.machine.Restore(t.Context(), 0, outbound.AppliedState{}); err != nil {
		t.Fatal(err)
	}
	return r, remover
}

// TestADeletionAppliesOnce: a deletion that was proposed again must not forget what came after the first.
func TestADeletionAppliesOnce(t *testing.T) {
	r, remover := forgetting(t)
	session := r.register()
	d, none := deletion(t, "m"), deletion(t, "none")
	remover.EXPECT().Delete(gomock.Any(), shard.ID(0), d).Return(true, nil)
	remover.EXPECT().Delete(gomock.Any(), shard.ID(0), none).Return(false, nil)
	r.verdict(remove(at(session, 1, 1), d), command.Applied)
	r.verdict(remove(at(session, 2, 1), none), command.Absent)
	r.verdict(remove(at(session, 1, 1), d), command.Duplicate)
	r.verdict(remove(at(session, 2, 1), none), command.Absent)
	r.verdict(write(at(session, 2, 1), command.Identity{}, 1, "m"), command.Malformed)

	state := r.state()
	restored := apply.New(optionsOver(forgetful{r, remover}))
	if err := restored.Restore(t.Context(), 0, state); err != nil {
		t.Fatal(err)
	}
	r.machine = restored
	r.verdict(remove(at(session, 2, 1), none), command.Absent)
}

// TestWritesWaitLittleForACount deletes from storage that does not count in time: the shard goes on, and nobody learns
// how many.
func TestWritesWaitLittleForACount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, apply.Limits{})
		counter := outboundmock.NewMockShardReader(gomock.NewController(t))
		options := r.options()
		options.Reader = counter
		r.machine = apply.New(options)
		if err := r.machine.Restore(t.Context(), 0, outbound.AppliedState{}); err != nil {
			t.Fatal(err)
		}
		counter.EXPECT().Partials(gomock.Any(), gomock.Any(), gomock.Any()).DoAndReturn(
			func(ctx context.Context, _ []shard.ID, _ aggregate.Query) (aggregate.Table, error) {
				<-ctx.Done()
				return aggregate.Table{}, ctx.Err()
			})
		session, began := r.register(), time.Now()
		r.verdict(remove(at(session, 1, 1), deletion(t, "m")), command.Applied)
		if took := time.Since(began); took > 250*time.Millisecond {
			t.Errorf("the deletion took %v", took)
		}
	})
}

func TestCutoffsApply(t *testing.T) {
	r, remover := forgetting(t)
	c := metric.Cutoffs{
		Epoch: 5, Default: 3600_000_000, Rules: []metric.CutoffRule{{Pattern: "a*", Before: metric.TimestampMin}},
	}
	remover.EXPECT().Retain(gomock.Any(), shard.ID(0), c).Return(nil).Times(2)
	r.verdict(command.EncodeRetain(c), command.Applied)
	r.verdict(command.EncodeRetain(c), command.Applied)
	cut := command.EncodeRetain(c)
	r.verdict(cut[:len(cut)-1], command.Malformed)
}

// TestExpiredSamplesAreAnOutcome checks that the gateway learns what storage rejects, also when it retries after the
// cut-off has moved. Version 2 promised otherwise.
func TestExpiredSamplesAreAnOutcome(t *testing.T) {
	r := newRig(t, apply.Limits{})
	s := r.register()
	r.cutoff = 8 // samples are at 7
	identity := command.Identity{Number: 1}
	r.verdict(write(at(s, 1, 1), identity, 1, "a"), command.Expired)
	r.cutoff = 7
	r.verdict(write(at(s, 1, 1), identity, 1, "a"), command.Expired)
	r.verdict(write(at(s, 2, 1), identity, 1, "a"), command.Applied)
	r.wantSamples("a 7 1")
	r.cutoff = 8
	old := write(at(s, 3, 1), none, 2, "a")
	old[0] = 2
	r.verdict(old, command.Applied)
	r.wantSamples("a 7 1")
}

// TestWhatCannotForgetBreaks: a replica that cannot do what others did must not go on.
func TestWhatCannotForgetBreaks(t *testing.T) {
	broken := errors.New("broken")
	f := func(what string, prepare func(*outboundmock.MockShardWriter), data []byte) {
		t.Helper()
		r, remover := forgetting(t)
		r.register()
		prepare(remover)
		entry := inbound.Entry{Index: r.machine.Applied(0) + 1, Commands: [][]byte{data}}
		if _, err := r.machine.Apply(context.Background(), 0, []inbound.Entry{entry}); err == nil {
			t.Errorf("%s: no error", what)
		}
		if _, err := r.machine.State(0); err == nil {
			t.Errorf("%s: the machine goes on", what)
		}
	}
	c := metric.Cutoffs{Default: 0}
	del := remove(at(1, 1, 1), deletion(t, "m"))
	f("a deletion that fails", func(m *outboundmock.MockShardWriter) {
		m.EXPECT().Delete(gomock.Any(), gomock.Any(), gomock.Any()).Return(false, broken)
	}, del)
	f("cut-offs that fail", func(m *outboundmock.MockShardWriter) {
		m.EXPECT().Retain(gomock.Any(), gomock.Any(), gomock.Any()).Return(broken)
	}, command.EncodeRetain(c))
}

func TestClosedDaysRejectSamples(t *testing.T) {
	t.Parallel()
	r := newRig(t, apply.Limits{})
	s, b := r.register(), archive.Boundary{Closed: 8, Dropped: metric.TimestampMin} // samples are at 7
	r.verdict(command.EncodeBound(b), command.Applied)
	r.verdict(command.EncodeBound(archive.Boundary{Closed: 1, Dropped: 2}), command.Malformed)
	if r.boundary != b {
		t.Errorf("boundary %v, want %v", r.boundary, b)
	}
	r.verdict(write(at(s, 1, 1), none, 1, "a"), command.Archived)
	r.verdict(write(at(s, 1, 1), none, 1, "a"), command.Archived)
	r.wantSamples()
}
