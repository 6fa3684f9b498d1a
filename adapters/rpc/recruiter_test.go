package rpc_test

import (
	"context"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestRecruiter(t *testing.T) {
	waiting := newNode(t, "worker-1", 5)
	ring := newLoneRing(t, waiting)
	var offered link.Offer
	var rejected link.Rejection
	links := link.NewServer(link.ServerOptions{Keyring: ring, Log: zerolog.Nop(), Adoption: &link.AdoptionOptions{
		Key: []byte("secret"), Settings: cluster.Settings{Shards: 4, Storage: "memory"},
		Rejected: func(r link.Rejection) { rejected = r },
		Adopt: func(_ context.Context, o link.Offer) error {
			offered = o
			return ring.Join(o.ClusterID, o.ClusterKey)
		},
	}})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle(link.Path, links)
	public := &http.Server{Handler: mux, ReadHeaderTimeout: time.Second}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = public.Serve(l)
	}()
	t.Cleanup(func() {
		_ = public.Close()
		_ = links.Close()
		<-done
	})
	address := l.Addr().String()
	dialer := &link.Dialer{Keyring: newRing(t, "control")}

	outsider := rpc.NewRecruiter(dialer, []byte("other"))
	if who, err := outsider.Introduce(
		t.Context(),
		address,
	); fault.KindOf(err) != fault.Unauthenticated ||
		who.IsForeign {
		t.Errorf("another secret: %v", err)
	}
	r := rpc.NewRecruiter(dialer, []byte("secret"))
	who, err := r.Introduce(t.Context(), address)
	want := outbound.Introduction{
		Node: waiting.ID(), Role: cluster.Worker, Incarnation: 5, Key: ring.Self().Key(),
		Settings: cluster.Settings{Shards: 4, Storage: "memory"},
	}
	if err != nil || who != want {
		t.Fatalf("introduction=%+v, %v; want %+v", who, err, want)
	}
	if err := r.Reject(t.Context(), address, "not you"); err != nil || rejected.Reason != "not you" ||
		rejected.ClusterID != "cluster" {
		t.Errorf("rejection=%+v, %v", rejected, err)
	}
	if err := outsider.Reject(t.Context(), address, "nor you"); fault.KindOf(err) != fault.Unauthenticated ||
		rejected.Reason != "not you" {
		t.Errorf("rejection=%+v, %v", rejected, err)
	}
	adoption := outbound.Adoption{
		Node: who.Node, Incarnation: who.Incarnation, Founding: []byte("f"), State: []byte("s"),
	}
	wrong := adoption
	wrong.Incarnation++
	if err := r.Adopt(t.Context(), address, wrong); fault.KindOf(err) != fault.Conflict {
		t.Errorf("another life: %v", err)
	}
	for range 2 { // it is idempotent
		if err := r.Adopt(t.Context(), address, adoption); err != nil {
			t.Fatal(err)
		}
	}
	if string(offered.State) != "s" || string(offered.Founding) != "f" || offered.Address != address {
		t.Errorf("offer=%+v", offered)
	}
	if who, err = r.Introduce(t.Context(), address); err != nil || who.ClusterID != "cluster" {
		t.Errorf("introduction=%+v, %v", who, err)
	}
	clone, err := link.NewKeyring(waiting, make([]byte, 32))
	if err != nil {
		t.Fatal(err)
	}
	if err := clone.Join("another", link.NewClusterKey()); err != nil {
		t.Fatal(err)
	}
	f := func(caller *link.Keyring, secret string, want outbound.Introduction) {
		t.Helper()
		got, err := rpc.NewRecruiter(&link.Dialer{Keyring: caller}, []byte(secret)).Introduce(t.Context(), address)
		if got.IsCopy != want.IsCopy || got.IsForeign != want.IsForeign {
			t.Errorf("introduction=%+v, %v; want %+v", got, err, want)
		}
	}
	f(ring, "secret", outbound.Introduction{})
	f(clone, "secret", outbound.Introduction{IsCopy: true})
	f(dialer.Keyring, "other", outbound.Introduction{})
	f(clone, "other", outbound.Introduction{IsForeign: true})
	_ = public.Close()
	if _, err := r.Introduce(t.Context(), address); fault.KindOf(err) != fault.Unavailable ||
		fault.From(err).Message() != "no response: connection refused" {
		t.Errorf("nobody there: %v", err)
	}
}
