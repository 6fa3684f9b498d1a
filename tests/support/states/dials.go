package states

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// Dials is an rpc.DialObserver that sends the names of the called methods while there is room. nil ignores all calls.
type Dials chan string

// Linked implements rpc.DialObserver.
func (d Dials) Linked(cluster.NodeID) { d.send("Linked") }

// Blocked implements rpc.DialObserver.
func (d Dials) Blocked(cluster.NodeID, time.Duration) { d.send("Blocked") }

// Suspect implements rpc.DialObserver.
func (d Dials) Suspect(cluster.NodeID) { d.send("Suspect") }

func (d Dials) send(method string) {
	select {
	case d <- method:
	default:
	}
}
