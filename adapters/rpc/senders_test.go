package rpc_test

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

var (
	sentProbes = []sender.Probe{
		{Series: 1 << 63, Attributes: 2, StartNanos: 3, At: -4, Value: 5.5, Applied: sender.ByAttributes, HasID: true},
		{IsProcess: true, IsCounter: true, ProcessID: 6, ProcessStartNanos: 7},
	}
	sentVerdicts = []sender.Verdict{{IsShared: true, SharedFrom: 7, Needs: sender.ByStartTime}, {IsKnown: true}}
)

func (*remote) ObserveSenders(_ context.Context, probes []sender.Probe) ([]sender.Verdict, error) {
	if diff := cmp.Diff(sentProbes, probes); diff != "" {
		return nil, fault.New(fault.Invalid, "other_probes", diff)
	}
	return sentVerdicts, nil
}

func TestSendersAreObservedOnAnotherNode(t *testing.T) {
	r := newRemote(t)
	got, err := r.peers(t).Client(r.id).ObserveSenders(t.Context(), sentProbes)
	if diff := cmp.Diff(sentVerdicts, got); err != nil || diff != "" {
		t.Errorf("ObserveSenders: %v (-want +got):\n%s", err, diff)
	}
}
