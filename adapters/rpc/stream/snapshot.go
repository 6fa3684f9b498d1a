package stream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"golang.org/x/time/rate"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Snapshot data is transferred on a dedicated connection, at the receiver's request:
//
//	receiver                           sender
//	request{shard, manifest}  →
//	                          ←  chunk …
//	                          ←  end
//
// A backup requests a new snapshot, which the sender has to create first. Until it is ready, empty chunks serve as
// heartbeats:
//
//	request{shard, new, omit} →
//	                          ←  empty chunk …
//	                          ←  offer{index, size, …}
//	                          ←  chunk …
//	                          ←  end
//
// The sender may send a failure instead of any of these. Every chunk is covered by its frame's checksum, and the
// receiver verifies the whole snapshot against the manifest or the offer.
const (
	// SnapshotStallMax is how long either end waits for the other to make progress.
	SnapshotStallMax = 30 * time.Second
	// SnapshotsSentMax bounds the snapshots that a node sends concurrently to other replicas and, separately, those
	// that it sends to backups, so that a slow backup client cannot block repairs. A node receives one snapshot at a
	// time.
	SnapshotsSentMax = 4

	// failureMax is the timeout for reporting a failure to the receiver.
	failureMax = time.Second

	chunkBytes      = pieceBytes - frame.HeaderBytes // a frame fits in one write
	failureBytesMax = 4 << 10

	// Requests and offers list a shard's sealed files. These limits hold over 100,000 of them.
	manifestBytesMax = 8 << 20
	offerBytesMax    = 8 << 20
)

var snapshotLimits = frame.Limits{
	frame.SnapshotRequest: manifestBytesMax + 16, frame.SnapshotOffer: offerBytesMax, frame.SnapshotChunk: chunkBytes,
	frame.SnapshotEnd: 0, frame.SnapshotFailure: failureBytesMax,
}

// SnapshotSource opens the snapshots that this node offered. outbound.Snapshots implements it.
type SnapshotSource interface {
	// OpenSnapshot returns the data of the shard's snapshot that manifest describes. The data remains available until
	// it is closed. It returns NotFound if the snapshot was deleted; raft then offers a newer one.
	OpenSnapshot(ctx context.Context, id shard.ID, manifest []byte) (outbound.SnapshotData, error)
}

// SnapshotSender serves this node's snapshots to other nodes.
type SnapshotSender struct {
	source  SnapshotSource
	local   outbound.Node
	sending chan struct{} // semaphore for transfers to replicas
	backups chan struct{}
	limiter *rate.Limiter // of the bytes of all transfers
}

// NewSnapshotSender returns a sender for the snapshots of source and for new ones that this node creates. Its total
// throughput is limited to bytesPerSecond, which must be positive.
func NewSnapshotSender(source SnapshotSource, local outbound.Node, bytesPerSecond int64) *SnapshotSender {
	return &SnapshotSender{
		source: source, local: local, limiter: rate.NewLimiter(rate.Limit(bytesPerSecond), chunkBytes),
		sending: make(chan struct{}, SnapshotsSentMax), backups: make(chan struct{}, SnapshotsSentMax),
	}
}

var errSending = fault.New(fault.Exhausted, "snapshots_sent",
	"the node sends too many snapshots at this time; try again")

// Serve handles the single request on conn and then closes conn. It fails if the peer makes no progress for
// SnapshotStallMax, or when ctx is done.
func (s *SnapshotSender) Serve(ctx context.Context, conn net.Conn) error {
	stopClose := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stopClose()
	w := &snapshotWriter{conn: timedConn{conn, SnapshotStallMax}}
	err := s.serve(ctx, w)
	if err != nil {
		w.fail(err)
	}
	_ = conn.Close() // nothing more is sent
	return err
}

func (s *SnapshotSender) serve(ctx context.Context, w *snapshotWriter) error {
	kind, payload, err := frame.NewReader(w.conn, snapshotLimits).Next()
	if err != nil {
		return fmt.Errorf("send snapshot: %w", err)
	}
	if kind != frame.SnapshotRequest {
		return fmt.Errorf("send snapshot: kind %d: %w", kind, frame.ErrInvalid)
	}
	var request snapshotRequest
	if err := json.Unmarshal(payload, &request); err != nil {
		return fmt.Errorf("send snapshot: request: %w", frame.ErrInvalid)
	}
	slots := s.sending
	if request.New {
		slots = s.backups
	}
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	default:
		return errSending
	}
	if request.New {
		return s.sendNew(ctx, w, request)
	}
	data, err := s.source.OpenSnapshot(ctx, request.Shard, request.Manifest)
	if err != nil {
		return fmt.Errorf("open snapshot of shard %s: %w", request.Shard, err)
	}
	defer func() { _ = data.Close() }() // it was only read
	if err := s.send(ctx, w, data); err != nil {
		return fmt.Errorf("send snapshot of shard %s: %w", request.Shard, err)
	}
	return w.write(frame.SnapshotEnd, nil)
}

func (s *SnapshotSender) send(ctx context.Context, w *snapshotWriter, data io.Reader) error {
	buf := make([]byte, chunkBytes)
	for {
		n, err := io.ReadFull(data, buf)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}
		if err := s.limiter.WaitN(ctx, n); err != nil {
			return err
		}
		if err := w.write(frame.SnapshotChunk, buf[:n]); err != nil {
			return err
		}
	}
}

// snapshotRequest is encoded as JSON, since it is small and infrequent.
type snapshotRequest struct {
	Shard    shard.ID `json:"shard"`
	Manifest []byte   `json:"manifest,omitempty"`
	New      bool     `json:"new,omitempty"` // create a snapshot; there is no manifest
	// Omit has the checksums of the sealed files that a new snapshot's data leaves out.
	Omit [][]byte `json:"omit,omitempty"`
}

type snapshotWriter struct {
	conn timedConn
	buf  []byte
}

func (w *snapshotWriter) write(kind frame.Kind, payload []byte) error {
	if uint64(len(payload)) > uint64(snapshotLimits[kind]) {
		return fmt.Errorf("write frame: kind %d of %d bytes: %w", kind, len(payload), frame.ErrInvalid)
	}
	w.buf = append(frame.Begin(w.buf[:0], kind), payload...)
	frame.Seal(w.buf)
	_, err := w.conn.Write(w.buf)
	return err
}

// fail tells the receiver why the transfer is aborted.
func (w *snapshotWriter) fail(cause error) {
	f := fault.From(cause)
	text, err := json.Marshal(snapshotFailure{Kind: f.Kind(), Code: f.Code(), Message: f.Message()})
	if err != nil {
		return // the receiver sees the end of the connection
	}
	w.conn.silenceMax = failureMax
	_ = w.write(frame.SnapshotFailure, text) // the connection itself may have failed
}

type snapshotFailure struct {
	Kind    fault.Kind `json:"kind"`
	Code    string     `json:"code"`
	Message string     `json:"message"`
}
