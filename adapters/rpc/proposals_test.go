package rpc_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/stream"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestProposalsToStoppedPeerAreAmbiguous proposes to a node whose process is stopped while its kernel still accepts
// bytes.
func TestProposalsToStoppedPeerAreAmbiguous(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, end := newStoppedPeer(t)
		begin := time.Now()
		_, err := c.Propose(t.Context(), 1, []byte("x"))
		if took := time.Since(begin); !errors.Is(err, outbound.ErrAmbiguous) || took > stream.ProposerSilenceMax {
			t.Errorf("after %v: %v, want in doubt within %v", took, err, stream.ProposerSilenceMax)
		}
		end()
	})
}

// TestSlowProposalDoesNotTimeOut waits longer than ProposerSilenceMax for a response.
func TestSlowProposalDoesNotTimeOut(t *testing.T) {
	r := newRemote(t)
	const long = stream.ProposerSilenceMax + stream.ProposerSilenceMax/4
	r.EXPECT().Propose(gomock.Any(), shard.ID(1), gomock.Any()).DoAndReturn(
		func(ctx context.Context, _ shard.ID, _ []byte) ([]byte, error) {
			select {
			case <-time.After(long):
				return []byte("late"), nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		})
	if got, err := r.peers(t).Client(r.id).Propose(t.Context(), 1, []byte("x")); err != nil || string(got) != "late" {
		t.Errorf("outcome %q, %v", got, err)
	}
}

// TestStoppingServerFinishesProposals checks that a stopping server returns the outcomes of the commands that it
// accepted.
func TestStoppingServerFinishesProposals(t *testing.T) {
	r := newRemote(t)
	arrived := make(chan struct{})
	release := make(chan struct{})
	r.EXPECT().Propose(gomock.Any(), shard.ID(1), gomock.Any()).DoAndReturn(
		func(context.Context, shard.ID, []byte) ([]byte, error) {
			close(arrived)
			<-release
			return []byte("done"), nil
		})
	p := r.peers(t)
	response := make(chan string, 1)
	go func() {
		got, err := p.Client(r.id).Propose(t.Context(), 1, []byte("x"))
		if err != nil {
			response <- err.Error()
			return
		}
		response <- string(got)
	}()
	<-arrived
	r.quit()
	close(release)
	if got := <-response; got != "done" {
		t.Errorf("got %q, want the outcome", got)
	}
}

// TestPanicFailsOnlyOneProposal checks that other proposals continue after a panic.
func TestPanicFailsOnlyOneProposal(t *testing.T) {
	r := newRemote(t)
	p := r.peers(t)
	r.EXPECT().Propose(gomock.Any(), shard.ID(1), gomock.Any()).DoAndReturn(
		func(context.Context, shard.ID, []byte) ([]byte, error) { panic("a bug") })
	r.EXPECT().Propose(gomock.Any(), shard.ID(2), gomock.Any()).Return([]byte("ok"), nil)
	if _, err := p.Client(r.id).Propose(t.Context(), 1, nil); !errors.Is(err, outbound.ErrAmbiguous) {
		t.Errorf("a panic returned %v, want an ambiguous outcome", err)
	}
	if got, err := p.Client(r.id).Propose(t.Context(), 2, nil); err != nil || string(got) != "ok" {
		t.Errorf("outcome %q, %v", got, err)
	}
}

func TestClaims(t *testing.T) {
	r := newRemote(t)
	client := r.peers(t).Client(r.id)
	claim := []byte("a key and a digest")
	r.EXPECT().Claim(gomock.Any(), shard.ID(3), claim).Return([]byte("free"), nil)
	r.EXPECT().Claim(gomock.Any(), shard.ID(3), claim).Return(nil, outbound.ErrNotProposed)
	if got, err := client.Claim(t.Context(), 3, claim); err != nil || string(got) != "free" {
		t.Errorf("Claim=%q, %v", got, err)
	}
	if _, err := client.Claim(t.Context(), 3, claim); !errors.Is(err, outbound.ErrNotProposed) {
		t.Errorf("at a node that does not lead the shard: %v", err)
	}
}

// TestGoldenClaims pins the bytes that are sent.
func TestGoldenClaims(t *testing.T) {
	near, far := net.Pipe()
	client := rpc.NewClient(newNode(t, "remote", 1).ID(), func(context.Context, link.Purpose) (net.Conn, error) {
		return near, nil
	})
	defer client.Close()
	got := make(chan string, 1)
	go func() {
		kind, payload, err := frame.NewReader(far, frame.Limits{frame.Claim: 100}).Next()
		got <- fmt.Sprintf("%d %x %v", kind, payload, err)
		_, _ = far.Write(framed(frame.ProposalOutcome, 1, 'o', 'k'))
	}()
	const want = "16 0103b0ea01636c61696d <nil>" // number 1, shard 3, 30 s
	outcome, err := client.Claim(t.Context(), 3, []byte("claim"))
	if sent := <-got; sent != want || err != nil || string(outcome) != "ok" {
		t.Errorf("sent %s, want %s; outcome %q, %v", sent, want, outcome, err)
	}
}

func framed(kind frame.Kind, payload ...byte) []byte {
	b := append(frame.Begin(nil, kind), payload...)
	frame.Seal(b)
	return b
}

// TestInvalidFramesCloseTheirConnection sends frames that no client would. Proposals on other connections continue.
func TestInvalidFramesCloseTheirConnection(t *testing.T) {
	r := newRemote(t)
	p := r.peers(t)
	r.EXPECT().Propose(gomock.Any(), shard.ID(2), gomock.Any()).Return([]byte("ok"), nil).AnyTimes()
	flipped := framed(frame.Propose, append([]byte{1, 1, 100}, "command"...)...)
	flipped[len(flipped)-1] ^= 1 // the proposer must not get it
	for what, sent := range map[string][]byte{
		"no frame":         []byte("GET / HTTP/1.1\r\n\r\n"),
		"a response":       framed(frame.ProposalOutcome, 1),
		"no number":        framed(frame.Propose, 0x80),
		"no shard":         framed(frame.Propose, 1),
		"an unknown shard": framed(frame.Propose, 1, 0xff, 0x7f, 1),
		"no time":          framed(frame.Propose, 1, 1),
		"a long claim":     framed(frame.Claim, make([]byte, 300)...),
		"a flipped bit":    flipped,
	} {
		conn, err := p.Dial(t.Context(), r.id, link.Proposals)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Write(sent); err != nil {
			t.Fatal(err)
		}
		if err := conn.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
			t.Fatal(err)
		}
		// Alive frames may arrive before the connection closes.
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s did not end the connection", what)
		}
		_ = conn.Close()
		if got, err := p.Client(r.id).Propose(t.Context(), 2, nil); err != nil || string(got) != "ok" {
			t.Errorf("after %s on another connection: outcome %q, %v", what, got, err)
		}
	}
}
