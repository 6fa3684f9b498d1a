package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/workload"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// loadConnections is how many clients send a load; each sends hosts of its own.
const loadConnections = 4

// heldSamplesMax is how many samples are encoded in advance. A larger load is encoded while it is sent, which competes
// with the servers for CPU time but is not counted as theirs.
const heldSamplesMax = 20_000_000

// encoded is a load that is ready to be sent, any number of times.
type encoded struct {
	shape   workload.Shape
	batches [][]string // of each connection; nil when it is encoded while it is sent
}

func encode(shape workload.Shape) *encoded {
	e := &encoded{shape: shape}
	if shape.Samples() > heldSamplesMax {
		return e
	}
	e.batches = make([][]string, loadConnections)
	for i := range e.batches {
		stream := shape.Stream(i, loadConnections)
		for body, n := stream.Batch(); n > 0; body, n = stream.Batch() {
			e.batches[i] = append(e.batches[i], body)
		}
	}
	return e
}

// each calls send with the batches of one connection until it fails.
func (e *encoded) each(connection int, send func(body string) error) error {
	if e.batches != nil {
		for _, body := range e.batches[connection] {
			if err := send(body); err != nil {
				return err
			}
		}
		return nil
	}
	stream := e.shape.Stream(connection, loadConnections)
	for body, n := stream.Batch(); n > 0; body, n = stream.Batch() {
		if err := send(body); err != nil {
			return err
		}
	}
	return nil
}

// loaded is the cost of a load. Bytes are per sample and replica; CPU times are summed over all nodes.
type loaded struct { //nolint:recvcheck // one method fills it
	samples        int
	wall, settling time.Duration // until the last acknowledgement, and from there until settled
	acked, settled time.Duration // CPU time until then
	data, all      int64         // bytes on disk when settled, without and with the logs
	memory         node.Memory
	logMost        int64 // bytes of one node's log while the load was sent; only of shapes
	replicas       int   // of each sample
}

func (l loaded) rate() float64           { return float64(l.samples) / l.wall.Seconds() }
func (l loaded) cpuAcked() float64       { return l.acked.Seconds() / float64(l.samples) * 1e6 }
func (l loaded) cpuSettled() float64     { return l.settled.Seconds() / float64(l.samples) * 1e6 }
func (l loaded) bytesASample() float64   { return float64(l.data) / float64(l.samples*l.replicas) }
func (l loaded) withLogASample() float64 { return float64(l.all) / float64(l.samples*l.replicas) }

// Where loads are sent, and how.
const (
	linesPath  = "/write"
	remotePath = "/api/v1/write"
)

var (
	linesHeaders  = []string{"Content-Type", "text/plain; charset=utf-8"}
	remoteHeaders = []string{
		"Content-Type", "application/x-protobuf", "Content-Encoding", "snappy",
		"X-Prometheus-Remote-Write-Version", "0.1.0",
	}
)

// send sends the load to a system's nodes in turn and returns when the last batch is acknowledged.
func (e *encoded) send(ctx context.Context, s *system) error {
	errs := make([]error, loadConnections)
	var wg sync.WaitGroup
	for i := range loadConnections {
		wg.Go(func() {
			client := node.NewClient(s.urls[i%len(s.urls)], 1)
			defer client.Close()
			errs[i] = e.each(i, func(body string) error {
				return post(ctx, client, linesPath, body, linesHeaders...)
			})
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// errRejected marks a batch of which some samples were not stored, and which clients would not send again.
var errRejected = errors.New("samples were rejected")

// postsMax bounds the attempts to send a batch to an overloaded server.
const postsMax = 120

// post sends a batch, and retries as clients do if the server is overloaded, for example by a slow disk. A sample that
// is sent twice replaces itself.
func post(ctx context.Context, client *node.Client, path, body string, headers ...string) error {
	for attempt := 1; ; attempt++ {
		a, err := client.Do(ctx, http.MethodPost, path, body, headers...)
		if err != nil || a.Status/100 == 2 {
			return err
		}
		if a.Status == http.StatusBadRequest {
			return fmt.Errorf("%s: %w: %.1000s", path, errRejected, a.Body)
		}
		again := a.Status == http.StatusTooManyRequests || a.Status == http.StatusServiceUnavailable ||
			a.Status == http.StatusRequestTimeout
		if !again || attempt == postsMax {
			return fmt.Errorf("%s responded %d: %.1000s", path, a.Status, a.Body)
		}
		seconds, err := strconv.Atoi(cmp.Or(a.Header.Get("Retry-After"), "1")) // other servers may omit it
		if err != nil {
			return fmt.Errorf("%s responded %d, with Retry-After: %w", path, a.Status, err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(time.Duration(seconds) * time.Second):
		}
	}
}

// measure sends the load to a fresh system and waits until it is settled.
func (e *encoded) measure(ctx context.Context, s *system) (l loaded, err error) {
	l.samples = e.shape.Samples()
	cpu, began := s.cpu(), time.Now()
	if err := e.send(ctx, s); err != nil {
		return l, err
	}
	l.wall, l.acked = time.Since(began), s.cpu()-cpu
	began = time.Now()
	err = l.settle(ctx, s, cpu)
	l.settling = time.Since(began)
	return l, err
}

// settle waits until the system is settled. cpu is the CPU time that it had used before the load.
func (l *loaded) settle(ctx context.Context, s *system, cpu time.Duration) (err error) {
	if err := s.settle(ctx); err != nil {
		return err
	}
	l.settled, l.replicas = s.cpu()-cpu, len(s.urls)
	if l.data, l.all, err = s.disk(); err != nil {
		return err
	}
	l.memory, err = node.MemoryOf(s.pids...)
	return err
}
