package router

import (
	"testing"
	"time"

	"github.com/prometheus/alertmanager/nflog"
	"github.com/prometheus/alertmanager/nflog/nflogpb"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
)

// Slack's threads need this. They cannot be tested end to end, because they accept only Slack's own URL.
func TestEntryKeepsTheDataOfItsIntegration(t *testing.T) {
	store, log := nflog.NewStore(nil), newEntryLog(routing.LogEntry{})
	store.SetStr("threadTs", "1.2")
	if err := log.Log(&nflogpb.Receiver{GroupName: "chat"}, "group", []uint64{1}, nil, nil, store,
		time.Hour); err != nil {
		t.Fatal(err)
	}
	state, err := proto.Marshal(log.entry)
	if err != nil {
		t.Fatal(err)
	}
	entries, err := newEntryLog(routing.LogEntry{State: state}).Query()
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := nflog.NewStore(entries[0]).GetStr("threadTs"); got != "1.2" {
		t.Errorf("the thread is %q, want 1.2", got)
	}
}
