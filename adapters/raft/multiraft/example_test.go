package multiraft_test

import (
	"context"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// counter is a state machine that counts commands. It returns one outcome for each.
type counter struct{ commands int }

func (c *counter) Apply(_ context.Context, _ shard.ID, entries []inbound.Entry) (outcomes [][]byte, err error) {
	for _, e := range entries {
		for _, command := range e.Commands {
			c.commands++
			outcomes = append(outcomes, fmt.Appendf(nil, "%s is command %d", command, c.commands))
		}
	}
	return outcomes, nil
}

// A single node replicates a command of shard 0 through a log in memory.
func Example() {
	log, err := raftlog.Open(raftlog.Options{
		Dir: "log", FS: vfs.NewMem(), Fatal: func(err error) { panic(err) },
	})
	if err != nil {
		panic(err)
	}
	clock := system.NewClock()
	node, err := multiraft.New(multiraft.Config{
		Log: log, Applier: &counter{}, Clock: clock, Timer: clock, Entropy: system.Entropy{},
		Shards: []multiraft.ShardConfig{{Shard: 0, ReplicaID: 1, Founders: []uint64{1}}},
	})
	if err != nil {
		panic(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	stopped := make(chan error)
	go func() { stopped <- node.Run(ctx) }()

	// Fence waits until the shard has a leader, and until all acknowledged commands are applied here.
	if err := node.Fence(ctx, []shard.ID{0}); err != nil {
		panic(err)
	}
	outcome, err := node.Propose(ctx, 0, []byte("hello"))
	fmt.Printf("%s, error %v\n", outcome, err)

	stop()
	fmt.Println("stopped with error", <-stopped)
	_ = log.Close()
	// Output:
	// hello is command 1, error <nil>
	// stopped with error <nil>
}
