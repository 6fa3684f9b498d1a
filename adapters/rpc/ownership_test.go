package rpc_test

import (
	"reflect"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

func TestOwnershipOfAnotherNode(t *testing.T) {
	r := newRemote(t)
	want := []ownership.Relayed{{Current: true, Version: 8, Report: ownership.Report{
		Node: r.id, Leads: map[shard.ID]uint64{3: 9}, Cut: []cluster.NodeID{newNode(t, "other", 1).ID()},
		Inventory: ownership.Inventory{}.With(ownership.AlertingGroup, []uint64{1, 1 << 63}),
		Status: ownership.Status{
			Delivery: [ownership.Receivers]ownership.Delivery{ownership.Working, ownership.Failing},
			Disk:     ownership.Disk{State: ownership.DiskFailed, Peak: 1 << 40}, FormatLevel: 5,
			Settings: map[string]string{"OPTION": "digest"}, Files: 2, Rejected: true, DiskFull: true,
			Flush:          ownership.FlushBlocked,
			Steps:          hang.Steps{{Kind: hang.Flush, Subject: "shard 3", Age: 1 << 40, Overdue: true}},
			Resigned:       true,
			Jobs:           []string{"job"},
			RoutingFailure: "a receiver fails",
			Failures:       []target.Failure{{Part: target.PartJob, Name: "job", Reason: "no CA"}},

			FailingIntegrations: 2, Storing: true, InFlight: []uint64{7},
			Problems: map[string]string{"disk_full": "the disk is full"}, Corrupt: []shard.ID{3},
		},
	}}}
	r.EXPECT().Ownership(gomock.Any(), []uint64{5}, uint64(7)).Return(want, nil)
	got, err := r.peers(t).Client(r.id).Ownership(t.Context(), []uint64{5}, 7)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("Ownership = %+v, %v, want %+v", got, err, want)
	}
}

func TestTestAlertOfAnotherNode(t *testing.T) {
	r := newRemote(t)
	rejected := fault.New(fault.Unprocessable, "webhook_refused", "it responded with 404")
	test := notification.Test{SkipDirect: true, SkipIntegrations: []string{"c"}}
	r.EXPECT().TestAlert(gomock.Any(), test).
		Return([]notification.Response{{Receiver: "a"}, {Receiver: "b", Err: rejected}}, nil)
	got, err := r.peers(t).Client(r.id).TestAlert(t.Context(), test)
	if err != nil || len(got) != 2 || got[0] != (notification.Response{Receiver: "a"}) {
		t.Fatalf("TestAlert = %v, %v, want two results of which the first is a success", got, err)
	}
	if message := fault.From(got[1].Err).Message(); message != rejected.Message() {
		t.Errorf("the second result is %q, want %q", message, rejected.Message())
	}
}
