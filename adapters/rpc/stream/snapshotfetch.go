package stream

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// SnapshotFetcher pulls snapshots from other nodes, one at a time; further calls wait.
type SnapshotFetcher struct {
	dial func(ctx context.Context, node cluster.NodeID) (net.Conn, error)
	turn chan struct{}
}

// NewSnapshotFetcher returns a fetcher; dial opens an authenticated connection to a node's
// SnapshotSender.
func NewSnapshotFetcher(dial func(ctx context.Context, node cluster.NodeID) (net.Conn, error)) *SnapshotFetcher {
	return &SnapshotFetcher{dial: dial, turn: make(chan struct{}, 1)}
}

// Fetch copies the data of the shard's snapshot that manifest describes from node to w. It commits w and returns nil
// once the data is durable; on an error it aborts w. It fails when ctx is done or nothing arrives for SnapshotStallMax.
// Its memory use is independent of the snapshot's size.
func (f *SnapshotFetcher) Fetch(
	ctx context.Context, node cluster.NodeID, id shard.ID, manifest []byte, w outbound.SnapshotWriter,
) error {
	err := f.fetch(ctx, node, id, manifest, w)
	if err == nil {
		err = w.Commit(ctx)
	} else {
		err = errors.Join(err, w.Abort())
	}
	if err != nil {
		return fmt.Errorf("fetch snapshot of shard %s from node %s: %w", id, node, err)
	}
	return nil
}

func (f *SnapshotFetcher) fetch(
	ctx context.Context, node cluster.NodeID, id shard.ID, manifest []byte, to io.Writer,
) error {
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if len(manifest) > manifestBytesMax/2 { // base64 adds a third
		return fmt.Errorf("a manifest of %d bytes exceeds %d", len(manifest), manifestBytesMax/2)
	}
	conn, done, err := connect(ctx, func(ctx context.Context) (net.Conn, error) { return f.dial(ctx, node) })
	if err != nil {
		return err
	}
	defer done()
	err = receiveSnapshot(conn, snapshotRequest{Shard: id, Manifest: manifest}, to)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// connect opens a connection to a SnapshotSender. Canceling ctx closes it. The caller must call done, which also closes
// it.
func connect(
	ctx context.Context, dial func(context.Context) (net.Conn, error),
) (conn timedConn, done func(), err error) {
	dialing, cancel := context.WithTimeout(ctx, dialMax)
	defer cancel()
	opened, err := dial(dialing)
	if err != nil {
		return timedConn{}, nil, err
	}
	stopClose := context.AfterFunc(ctx, func() { _ = opened.Close() })
	return timedConn{opened, SnapshotStallMax}, func() {
		stopClose()
		_ = opened.Close() // nothing more is read
	}, nil
}

// failureOf returns the failure that a sender reports.
func failureOf(payload []byte) error {
	var f snapshotFailure
	if err := json.Unmarshal(payload, &f); err != nil {
		return fmt.Errorf("failure: %w", frame.ErrInvalid)
	}
	return fault.New(f.Kind, f.Code, f.Message)
}

func receiveSnapshot(conn timedConn, request snapshotRequest, to io.Writer) error {
	body, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	w := snapshotWriter{conn: conn}
	if err := w.write(frame.SnapshotRequest, body); err != nil {
		return err
	}
	r := frame.NewReader(bufio.NewReaderSize(conn, readBufferBytes), snapshotLimits)
	for {
		kind, payload, err := r.Next()
		if err != nil {
			return err
		}
		switch kind {
		case frame.SnapshotChunk:
			if _, err := to.Write(payload); err != nil {
				return fmt.Errorf("write: %w", err)
			}
		case frame.SnapshotEnd:
			return nil
		case frame.SnapshotFailure:
			return failureOf(payload)
		default:
			return fmt.Errorf("kind %d: %w", kind, frame.ErrInvalid)
		}
	}
}
