package link_test

import (
	"errors"
	"io"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
)

// TestNewIncarnationIsNotIntroducedWithTheOldKey changes the node's identity during an exchange in which it has
// presented its old key.
func TestNewIncarnationIsNotIntroducedWithTheOldKey(t *testing.T) {
	leaving := loneRing(t, "worker-1", 3)
	s := serve(t, link.ServerOptions{
		Keyring: leaving,
		Adoption: &link.AdoptionOptions{Key: secret, Rejected: func(link.Rejection) {
			if err := leaving.SetSelf(node(t, "worker-1", 4), seed("worker-1", 4)); err != nil {
				t.Error(err)
			}
		}},
	})
	control := &link.Dialer{Keyring: ring(t, "control", 1, key(5))}
	wantReason(t, control.Reject(t.Context(), s.address, secret, "its log is lost"), link.Busy)
	if status, err := control.Probe(t.Context(), s.address, secret); err != nil ||
		status.Node != node(t, "worker-1", 4) {
		t.Errorf("probe=%+v, %v; want the new incarnation", status, err)
	}
}

func TestNodeThatLeftIsAdoptedAsNewIncarnation(t *testing.T) {
	options, taken := adoptable(t, secret)
	s, leaving := serve(t, options), options.Keyring
	control := &link.Dialer{Keyring: ring(t, "control", 1, key(5))}
	if _, err := control.Adopt(t.Context(), s.address, secret, offer()); err != nil {
		t.Fatal(err)
	}
	open, err := dial(t, control, s, "worker-1")
	if err != nil {
		t.Fatal(err)
	}
	next := node(t, "worker-1", 4)
	if err := leaving.SetSelf(next, seed("worker-1", 4)); err != nil {
		t.Fatal(err)
	}
	leaving.Leave()
	if _, err := open.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the old membership's link: %v, want its end", err)
	}
	_, err = dial(t, control, s, "worker-1")
	wantReason(t, err, link.NotAdopted)
	_, err = dial(t, &link.Dialer{Keyring: leaving}, s, "")
	wantReason(t, err, link.NotAdopted)
	status, err := control.Probe(t.Context(), s.address, secret)
	if err != nil || status.ClusterID != "" || status.Node != next {
		t.Fatalf("probe=%+v, %v; want %v without a cluster", status, err, next)
	}
	_, err = control.Adopt(t.Context(), s.address, secret, offer()) // the previous incarnation
	wantReason(t, err, link.WrongNode)
	again := offer()
	again.Incarnation = 4
	status, err = control.Adopt(t.Context(), s.address, secret, again)
	if err != nil || status.ClusterID != clusterID || len(*taken) != 2 {
		t.Fatalf("adopted again: %+v, %v", status, err)
	}
	if _, err := dial(t, control, s, "worker-1"); err != nil {
		t.Errorf("link to the new life: %v", err)
	}
}
