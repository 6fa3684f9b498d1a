package stream

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// heartbeatInterval is the interval of a sender's heartbeats while it creates a snapshot.
const heartbeatInterval = SnapshotStallMax / 3

// snapshotOffer describes a new snapshot. It is encoded as JSON, since it is small and infrequent.
type snapshotOffer struct {
	Index   uint64        `json:"index"`
	Term    uint64        `json:"term"`
	Bytes   int64         `json:"bytes"`
	SHA256  []byte        `json:"sha256"`
	Samples int64         `json:"samples"`
	Sealed  []offeredFile `json:"sealed,omitempty"`
	// Unerased is that of outbound.ShardSnapshot.
	Unerased string `json:"unerased,omitempty"`
}

// offeredFile describes a sealed file.
type offeredFile struct {
	Bytes  int64  `json:"bytes"`
	SHA256 []byte `json:"sha256"`
}

func encodeOffer(s outbound.ShardSnapshot) ([]byte, error) {
	o := snapshotOffer{
		Index: s.State.Index, Term: s.State.Term, Bytes: s.Bytes, SHA256: s.SHA256[:], Samples: s.Samples,
		Unerased: s.Unerased,
	}
	for _, f := range s.Sealed {
		o.Sealed = append(o.Sealed, offeredFile{Bytes: f.Bytes, SHA256: f.SHA256[:]})
	}
	return json.Marshal(o)
}

func decodeOffer(payload []byte) (outbound.ShardSnapshot, error) {
	var o snapshotOffer
	if err := json.Unmarshal(payload, &o); err != nil || len(o.SHA256) != sha256.Size || o.Bytes < 0 {
		return outbound.ShardSnapshot{}, fmt.Errorf("offer: %w", frame.ErrInvalid)
	}
	s := outbound.ShardSnapshot{
		State: outbound.AppliedState{Index: o.Index, Term: o.Term}, Bytes: o.Bytes,
		SHA256: [sha256.Size]byte(o.SHA256), Samples: o.Samples, Unerased: o.Unerased,
	}
	for _, f := range o.Sealed {
		if len(f.SHA256) != sha256.Size || f.Bytes < 0 {
			return outbound.ShardSnapshot{}, fmt.Errorf("offer of a sealed file: %w", frame.ErrInvalid)
		}
		s.Sealed = append(s.Sealed, shard.SealedFile{SHA256: [sha256.Size]byte(f.SHA256), Bytes: f.Bytes})
	}
	return s, nil
}

// sendNew creates a snapshot and sends it.
func (s *SnapshotSender) sendNew(ctx context.Context, w *snapshotWriter, request snapshotRequest) error {
	id, omit := request.Shard, shard.SealedSet{}
	for _, sum := range request.Omit {
		if len(sum) != sha256.Size {
			return fmt.Errorf("send snapshot: checksum of a sealed file: %w", frame.ErrInvalid)
		}
		omit[[sha256.Size]byte(sum)] = true
	}
	stopHeartbeats := w.startHeartbeats()
	defer stopHeartbeats()
	return s.local.TakeSnapshot(ctx, id, omit, func(snapshot outbound.ShardSnapshot, data io.Reader) error {
		stopHeartbeats()
		offer, err := encodeOffer(snapshot)
		if err != nil {
			return fmt.Errorf("encode offer: %w", err)
		}
		if err := w.write(frame.SnapshotOffer, offer); err != nil {
			return err
		}
		if err := s.send(ctx, w, data); err != nil {
			return fmt.Errorf("send snapshot of shard %s: %w", id, err)
		}
		return w.write(frame.SnapshotEnd, nil)
	})
}

// startHeartbeats sends empty chunks until stop is called, which waits for the last one. Nothing else may be written
// meanwhile.
func (w *snapshotWriter) startHeartbeats() (stop func()) {
	ending, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		ticker := time.NewTicker(heartbeatInterval)
		defer ticker.Stop()
		for {
			select {
			case <-ending:
				return
			case <-ticker.C:
				if w.write(frame.SnapshotChunk, nil) != nil {
					return // the next write fails, too
				}
			}
		}
	}()
	stopped := false
	return func() {
		if !stopped {
			stopped = true
			close(ending)
			<-ended
		}
	}
}

// TakeSnapshot calls use with a new snapshot of a shard, like outbound.Node. dial opens an authenticated connection to
// the SnapshotSender of the node that creates it.
func TakeSnapshot(
	ctx context.Context, dial func(context.Context) (net.Conn, error), id shard.ID, omit shard.SealedSet,
	use func(outbound.ShardSnapshot, io.Reader) error,
) error {
	conn, done, err := connect(ctx, dial)
	if err != nil {
		return err
	}
	defer done()
	err = receiveNew(conn, id, omit, use)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func receiveNew(
	conn timedConn,
	id shard.ID,
	omit shard.SealedSet,
	use func(outbound.ShardSnapshot, io.Reader) error,
) error {
	request := snapshotRequest{Shard: id, New: true}
	for sum := range omit {
		request.Omit = append(request.Omit, sum[:])
	}
	body, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	w := snapshotWriter{conn: conn}
	if err := w.write(frame.SnapshotRequest, body); err != nil {
		return err
	}
	r := &snapshotReader{frames: frame.NewReader(bufio.NewReaderSize(conn, readBufferBytes), snapshotLimits)}
	snapshot, err := r.offer()
	if err != nil {
		return err
	}
	return use(snapshot, r)
}

// snapshotReader reads the data of a snapshot from its frames.
type snapshotReader struct {
	frames *frame.Reader
	rest   []byte
	ended  bool
}

// offer skips empty chunks and returns the offer that follows them.
func (r *snapshotReader) offer() (snapshot outbound.ShardSnapshot, err error) {
	for {
		kind, payload, err := r.next()
		switch {
		case err != nil:
			return snapshot, err
		case kind == frame.SnapshotChunk && len(payload) == 0:
			continue
		case kind != frame.SnapshotOffer:
			return snapshot, fmt.Errorf("kind %d: %w", kind, frame.ErrInvalid)
		}
		return decodeOffer(payload)
	}
}

// next returns the next frame, and the sender's failure as an error.
func (r *snapshotReader) next() (frame.Kind, []byte, error) {
	kind, payload, err := r.frames.Next()
	if err == nil && kind == frame.SnapshotFailure {
		err = failureOf(payload)
	}
	return kind, payload, err
}

// Read implements io.Reader.
func (r *snapshotReader) Read(b []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.ended {
			return 0, io.EOF
		}
		kind, payload, err := r.next()
		switch {
		case errors.Is(err, io.EOF):
			return 0, io.ErrUnexpectedEOF // the connection ended before the data did
		case err != nil:
			return 0, err
		case kind == frame.SnapshotEnd:
			r.ended = true
		case kind == frame.SnapshotChunk:
			r.rest = payload
		default:
			return 0, fmt.Errorf("kind %d: %w", kind, frame.ErrInvalid)
		}
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
