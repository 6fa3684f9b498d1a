package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	prometheusName    = "Prometheus"
	clusterNodes      = 3
	shards            = 8
	settleDurationMax = 15 * time.Minute
	startDurationMax  = time.Minute
	startPoll         = 10 * time.Millisecond
	// idleShare is the fraction of a core, over idleSpan, below which a system counts as idle.
	idleShare = 0.06
	idleSpan  = time.Second
	// peerFlush is how long the peer keeps new parts in memory before it writes them.
	peerFlush = 6 * time.Second
)

// system is something that is measured: it runs until it is stopped.
type system struct {
	name    string
	peer    bool
	isEtcd  bool
	before  bool     // another version of the server
	urls    []string // of its nodes
	pids    []int
	folder  string // its data, everything
	device  device // that has its folder and no other system's, if that is measured
	logs    []string
	version string
	// settle flushes and compacts everything that was written.
	settle func(context.Context) error
	// newestLog returns what its nodes logged last.
	newestLog func() string
	stop      func() error
	cluster   *fleet.Fleet // nil for a single process

	// allowsRejections makes requests with rejected samples count in rejected, instead of ending the run.
	allowsRejections bool
	rejected         atomic.Int64

	requested sync.Map // the paths that asNew has seen
}

// cpu returns the CPU time that all of its processes have used.
func (s *system) cpu() (total time.Duration) {
	for _, pid := range s.pids {
		total += node.CPUOf(pid)
	}
	return total
}

// disk returns what the system's files take, without and with its logs.
func (s *system) disk() (data, all int64, err error) {
	if all, err = diskBytes(s.folder); err != nil {
		return 0, 0, err
	}
	data = all
	for _, folder := range s.logs {
		log, err := diskBytes(folder)
		if err != nil {
			return 0, 0, err
		}
		data -= log
	}
	return data, all, nil
}

// watchLogs measures the logs once a second until the returned function is called, which returns the largest size.
func (s *system) watchLogs(ctx context.Context) func() int64 {
	return watchHighest(ctx, time.Second, func() (most int64) {
		for _, folder := range s.logs {
			bytes, _ := diskBytes(folder) // disk reports errors
			most = max(most, bytes)
		}
		return most
	})
}

// watchHighest calls read at an interval, until the function that it returns is called. That returns the highest value.
func watchHighest(ctx context.Context, interval time.Duration, read func() int64) func() int64 {
	ctx, stop := context.WithCancel(ctx)
	result := make(chan int64, 1)
	go func() {
		var most int64
		for fleet.Pause(ctx, interval) == nil {
			most = max(most, read())
		}
		result <- max(most, read())
	}()
	return func() int64 { stop(); return <-result }
}

// diskBytes returns how much space the files in folder use.
func diskBytes(folder string) (total int64, err error) {
	const blockBytes = 512
	err = filepath.WalkDir(folder, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return ignoreGone(err)
		}
		info, err := entry.Info()
		if err != nil {
			return ignoreGone(err)
		}
		if stat, is := info.Sys().(*syscall.Stat_t); is {
			total += stat.Blocks * blockBytes
		}
		return nil
	})
	return total, err
}

// ignoreGone returns nil for a file that a server has removed meanwhile.
func ignoreGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// awaitIdle waits until the system uses almost no CPU time.
func (s *system) awaitIdle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settleDurationMax)
	defer cancel()
	for {
		before := s.cpu()
		if err := fleet.Pause(ctx, idleSpan); err != nil {
			return fmt.Errorf("%s does not become idle: %w", s.name, err)
		}
		if s.cpu()-before < time.Duration(idleShare*float64(idleSpan)*float64(len(s.pids))) {
			return nil
		}
	}
}

// awaitIdleAfterStart also waits for the background work that follows a start, such as warming a node's cache. It has
// pauses, in which the node seems idle.
func (s *system) awaitIdleAfterStart(ctx context.Context) error {
	const backgroundSpan = 12 * time.Second
	if err := fleet.Pause(ctx, backgroundSpan); err != nil {
		return err
	}
	return s.awaitIdle(ctx)
}

// startNode starts one node with its data in folder. It listens on IPv4 as the peer does, because the CPU cost of IPv6
// differs, notably where Docker filters IPv4.
func startNode(ctx context.Context, o options, folder string) (*system, error) {
	settings := slices.Concat([]string{fmt.Sprintf("SHARDS=%d", shards)}, o.environment, o.settings)
	p, err := o.launch(ctx, o.binary, folder, append(settings, "DATA_DIR="+folder,
		"PORT=0", "LOG_LEVEL=warn", "BIND_ADDR=127.0.0.1", "AUTH_TOKEN="+node.Token), nil)
	if err != nil {
		return nil, err
	}
	if err := p.AwaitReady(ctx); err != nil {
		p.kill(ctx)
		return nil, fmt.Errorf("%w; its log:\n%s", err, p.Log())
	}
	pid, err := p.pid(ctx)
	if err != nil {
		p.kill(ctx)
		return nil, err
	}
	s := &system{
		name: "one node", urls: []string{p.URL}, pids: []int{pid}, folder: folder,
		logs: []string{filepath.Join(folder, "raftlog")}, newestLog: func() string {
			return fleet.WithoutRequests(p.Log())
		},
	}
	s.settle = func(ctx context.Context) error { return errors.Join(s.flush(ctx), s.awaitIdle(ctx)) }
	s.stop = func() error { //nolint:contextcheck // what was started ends in any case
		code, err := p.stop()
		if err == nil && code != 0 {
			err = fmt.Errorf("the server ended with exit code %d:\n%s", code, p.Log())
		}
		return err
	}
	return s, nil
}

// startBefore is startNode for the other version.
func startBefore(ctx context.Context, o options, folder string) (*system, error) {
	o.binary = o.before
	s, err := startNode(ctx, o, folder)
	if err == nil {
		s.name, s.before = "before", true
	}
	return s, err
}

// startThreeBefore is startThree for the other version.
func startThreeBefore(ctx context.Context, o options, folder string) (*system, error) {
	o.binary = o.before
	s, err := startThree(ctx, o, folder)
	if err == nil {
		s.name, s.before = "three nodes before", true
	}
	return s, err
}

// startThree starts a control node and two workers, each with a replica of every shard.
func startThree(ctx context.Context, o options, folder string) (*system, error) {
	layout := fleet.Options{Binary: o.binary, Folder: folder, Workers: clusterNodes - 1, Direct: true}
	layout.Environment = append(slices.Concat(o.environment, o.settings), fmt.Sprintf("SHARDS=%d", shards),
		"LOG_LEVEL=warn")
	f, err := fleet.New(ctx, layout)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(f.Start(ctx), awaitWhole(ctx, f)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	s := &system{name: "three nodes", cluster: f, folder: layout.Folder, newestLog: func() string {
		var logs strings.Builder
		f.Logs(&logs)
		return logs.String()
	}}
	for _, n := range f.Nodes {
		s.urls = append(s.urls, "http://"+n.Address)
		s.pids = append(s.pids, n.Process.PID())
		s.logs = append(s.logs, filepath.Join(n.Dir, "raftlog"))
	}
	s.settle = func(ctx context.Context) error { return errors.Join(s.flush(ctx), s.awaitIdle(ctx)) }
	s.stop = f.Close
	return s, nil
}

// awaitWhole waits until all replicas are up and the leaders are balanced.
func awaitWhole(ctx context.Context, f *fleet.Fleet) error {
	if err := fleet.Await(ctx, startDurationMax, func(ctx context.Context) error {
		v, err := f.Nodes[0].View(ctx)
		if err != nil {
			return err
		}
		return v.Whole(clusterNodes, 0)
	}); err != nil {
		return err
	}
	// Leaders move to the workers once they have led for ten seconds.
	return fleet.Pause(ctx, 12*time.Second)
}

// flush flushes and compacts on every node. Its error includes the nodes' last log lines, because their data is removed
// when the run ends.
func (s *system) flush(ctx context.Context) error {
	client := node.NewClient(s.urls[0], 1).WithTimeout(settleDurationMax)
	defer client.Close()
	a, err := client.Do(ctx, http.MethodPost, "/cluster/flush?timeout="+settleDurationMax.String(), "")
	if err == nil && a.Status != http.StatusOK {
		err = fmt.Errorf("flush responded %d: %s", a.Status, a.Body)
	}
	if err != nil {
		return fmt.Errorf("%w; the nodes' logs:\n%s", err, s.newestLog())
	}
	return nil
}

// startPeer starts VictoriaMetrics with its data in folder.
func startPeer(ctx context.Context, o options, folder string) (*system, error) {
	var config net.ListenConfig
	l, err := config.Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	address := l.Addr().String()
	if err := l.Close(); err != nil {
		return nil, err
	}
	p, err := o.launch(ctx, o.peer, folder, nil, append(o.peerFlags, "-httpListenAddr="+address,
		"-storageDataPath="+folder, "-retentionPeriod=100y", "-loggerLevel=WARN"))
	if err != nil {
		return nil, err
	}
	s := &system{name: "VictoriaMetrics", peer: true, urls: []string{"http://" + address}, folder: folder}
	s.stop = func() error { //nolint:contextcheck // what was started ends in any case
		_, err := p.stop()
		return err
	}
	s.settle = func(ctx context.Context) error { return s.settlePeer(ctx) }
	err = s.awaitPeer(ctx, p.Process)
	if err == nil {
		s.pids = make([]int, 1)
		s.pids[0], err = p.pid(ctx)
	}
	if err != nil {
		p.kill(ctx)
		return nil, fmt.Errorf("%w; its log:\n%s", err, p.Log())
	}
	return s, nil
}

// startPrometheus starts Prometheus with its data in folder.
func startPrometheus(ctx context.Context, o options, folder string) (*system, error) {
	p, err := node.StartPrometheus(ctx, o.prometheus, folder, o.prometheusConfig, "--storage.tsdb.path="+folder,
		"--web.enable-remote-write-receiver")
	if err != nil {
		return nil, err
	}
	s := &system{name: prometheusName, urls: []string{p.URL}, pids: []int{p.PID()}, folder: folder}
	s.stop = func() error {
		_, err := p.Stop()
		return err
	}
	return s, nil
}

// awaitPeer waits until the peer responds and reads its version.
func (s *system) awaitPeer(ctx context.Context, p *node.Process) error {
	if err := fleet.Await(ctx, startDurationMax, func(ctx context.Context) error {
		select {
		case <-p.Exited():
			return errors.New("it has ended")
		default:
		}
		_, err := s.get(ctx, "/health")
		return err
	}); err != nil {
		return err
	}
	text, err := s.get(ctx, "/metrics")
	for line := range strings.Lines(text) {
		if _, rest, is := strings.Cut(line, `vm_app_version{version="`); is {
			s.version, _, _ = strings.Cut(rest, `"`)
		}
	}
	return err
}

// settlePeer makes the peer flush and compact its samples, which also makes them visible.
func (s *system) settlePeer(ctx context.Context) error {
	if _, err := s.get(ctx, "/internal/force_flush"); err != nil {
		return err
	}
	// Its in-memory parts reach the disk within seconds, and only then can all be compacted.
	if err := fleet.Pause(ctx, peerFlush); err != nil {
		return err
	}
	if err := s.awaitIdle(ctx); err != nil {
		return err
	}
	if _, err := s.get(ctx, "/internal/force_merge"); err != nil {
		return err
	}
	return s.awaitIdle(ctx)
}

// get reads a path of the first node.
func (s *system) get(ctx context.Context, path string) (string, error) {
	client := node.NewClient(s.urls[0], 1)
	defer client.Close()
	a, err := client.Do(ctx, http.MethodGet, path, "")
	if err == nil && a.Status/100 != 2 {
		err = fmt.Errorf("%s responded %d: %s", path, a.Status, a.Body)
	}
	return a.Body, err
}
