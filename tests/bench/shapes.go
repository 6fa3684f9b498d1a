package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/application/compaction"
	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	// flushInRealTime is how often a node flushes, and peerFlushInRealTime how often VictoriaMetrics does. When time is
	// compressed both flush more often, but at most once a second.
	flushInRealTime     = compaction.AgeMaxDefault
	peerFlushInRealTime = 5 * time.Second
	flushLeast          = time.Second
	// requestsAhead is how many requests a slower system may lag behind the others.
	requestsAhead = 1_000
)

// chosenShapes returns those that -shapes selects, scaled.
func (o options) chosenShapes() (chosen []scrape.Shape, err error) {
	names := slices.DeleteFunc(strings.Split(o.shapes, ","), func(name string) bool {
		return slices.Contains(otherShapes(), name)
	})
	for _, s := range scrape.Shapes {
		if i := slices.Index(names, s.Name); i >= 0 || o.shapes == "all" {
			chosen = append(chosen, s.Scaled(o.scale))
		}
	}
	if len(chosen) != len(names) && o.shapes != "all" {
		return nil, fmt.Errorf("-shapes is %q, expected all or a comma list of %s", o.shapes, shapeNames())
	}
	return chosen, nil
}

// otherShapes returns the names of the shapes that are not in scrape.Shapes.
func otherShapes() []string {
	names := []string{monthShape, hostsShape, agedShape, everydayShape, historyShape, basicShape, firstYearShape}
	names = append(names, refreshShapes...)
	for _, s := range cardinalityShapes {
		names = append(names, s.name)
	}
	return names
}

func shapeNames() string {
	var names []string
	for _, s := range scrape.Shapes {
		names = append(names, s.Name)
	}
	return strings.Join(append(names, otherShapes()...), ", ")
}

// measureShapes sends each shape to all systems at the same time, and prints in Markdown what it took. A cell has the
// ratio to VictoriaMetrics, and both figures behind it.
func measureShapes(ctx context.Context, o options, folder string, out io.Writer) error {
	shapes, err := o.chosenShapes()
	if err == nil && len(shapes) > 0 {
		err = measureScraped(ctx, o, shapes, folder, out)
	}
	if err == nil && (o.shapes == "all" || slices.Contains(strings.Split(o.shapes, ","), monthShape)) {
		err = measureMonth(ctx, o, monthShape, folder, out)
	}
	if err == nil && slices.Contains(strings.Split(o.shapes, ","), hostsShape) {
		err = measureMonth(ctx, o, hostsShape, folder, out)
	}
	for _, shape := range refreshShapes {
		if err == nil && slices.Contains(strings.Split(o.shapes, ","), shape) {
			err = measureRefreshes(ctx, o, shape, folder, out)
		}
	}
	if err == nil && (o.shapes == "all" || slices.Contains(strings.Split(o.shapes, ","), agedShape)) {
		err = measureAged(ctx, o, folder, out)
	}
	if err == nil && slices.Contains(strings.Split(o.shapes, ","), firstYearShape) {
		err = measureFirstYear(ctx, o, folder, out)
	}
	if err == nil && slices.Contains(strings.Split(o.shapes, ","), everydayShape) {
		err = measureEveryday(ctx, o, folder, out)
	}
	if err == nil && slices.Contains(strings.Split(o.shapes, ","), historyShape) {
		err = measureHistory(ctx, o, folder, out)
	}
	if err == nil && slices.Contains(strings.Split(o.shapes, ","), basicShape) {
		err = measureBasic(ctx, o, folder, out)
	}
	for _, s := range cardinalityShapes {
		if err == nil && slices.Contains(strings.Split(o.shapes, ","), s.name) {
			err = s.measure(ctx, o, folder, out)
		}
	}
	return err
}

// measureScraped is measureShapes for the shapes of package scrape.
func measureScraped(ctx context.Context, o options, shapes []scrape.Shape, folder string, out io.Writer) error {
	_, _ = fmt.Fprintln(out,
		"| \t| system \t| million samples \t| CPU-seconds a million, settled \t| MiB at most \t| MiB settled \t| of "+
			"which anonymous \t| bytes a sample and replica \t| with the log \t|")
	_, _ = fmt.Fprintln(out, "|---\t|---\t|---\t|---\t|---\t|---\t|---\t|---\t|")
	var responses []func() // print the cost of queries, after the first table
	for _, shape := range shapes {
		if o.speed > 0 {
			shape.Speed = o.speed
		}
		if o.span > 0 {
			shape.Times = max(1, int(o.span/shape.Interval))
		}
		t := &trial{options: o, shape: shape, folder: filepath.Join(folder, shape.Name)}
		//nolint:contextcheck // what was started ends in any case
		if err := errors.Join(t.run(ctx, out), t.stop(), os.RemoveAll(t.folder)); err != nil {
			return fmt.Errorf("%s: %w", shape.Name, err)
		}
		responses = append(responses, func() { t.printQueries(out) })
	}
	for _, show := range responses {
		show()
	}
	return nil
}

// trial is one shape with all systems.
type trial struct {
	options
	shape      scrape.Shape
	folder     string
	starters   []starter
	systems    []*system // the peer is the last one, if it is there
	load       *scrape.Load
	queryCosts []query
}

// stopSystems ends the systems that run.
func (t *trial) stopSystems() error {
	running := t.systems
	t.systems = nil
	return onAll(running, func(_ int, s *system) error { return s.stop() })
}

// stop ends all systems and removes the image of their containers.
func (t *trial) stop() error {
	err := onAll(t.systems, func(_ int, s *system) error { return s.stop() })
	if t.memory != "" {
		err = errors.Join(err, removeEmptyImage())
	}
	return err
}

// compressed scales a real-time interval to the shape's speed.
func compressed(interval time.Duration, speed float64) time.Duration {
	return max(flushLeast, time.Duration(float64(interval)/speed))
}

func (t *trial) run(ctx context.Context, out io.Writer) error {
	t.pace(t.shape.Speed)
	t.memory = cmp.Or(t.memory, t.shape.Memory)
	t.starters = t.singleNodes()
	if t.shape.Three {
		t.starters = t.threeNodes()
	}
	if err := t.start(ctx); err != nil {
		return err
	}
	if err := t.measureIdle(ctx); err != nil {
		return err
	}
	t.load = t.shape.New(t.seed, time.Now())
	var took []loaded
	if err := t.profiled(ctx, t.shape.Name, t.systems, func() (err error) {
		watching, stop := context.WithCancel(ctx)
		watched := make(chan error, 1)
		go func() { watched <- t.watch(watching) }()
		took, err = sendShape(ctx, source{t.load.Next, t.shape.Speed}, t.systems, t.connections)
		stop()
		return errors.Join(err, <-watched)
	}); err != nil {
		return err
	}
	t.print(out, took)
	if err := t.check(ctx, t.load.Checks()); err != nil || !t.shape.Dashboards && !t.shape.ByDay {
		return err
	}
	return t.runQueries(ctx)
}

// pace scales the flush interval of systems that start from now on, for time that passes speed times faster.
func (t *trial) pace(speed float64) {
	t.environment = []string{"FLUSH_EVERY=" + compressed(flushInRealTime, speed).String()}
	t.peerFlags = []string{
		"-inmemoryDataFlushInterval=" + compressed(peerFlushInRealTime, speed).String(), "-search.latencyOffset=1ms",
	}
}

// start starts all systems on what is in the folder.
func (t *trial) start(ctx context.Context) error {
	t.systems = nil
	for _, start := range t.starters {
		s, err := start.start(ctx, t.options, filepath.Join(t.folder, start.name))
		if err != nil {
			return err
		}
		t.systems = append(t.systems, s)
	}
	return nil
}

// measureIdle leaves the systems idle for a while, and reports their CPU time.
func (t *trial) measureIdle(ctx context.Context) error {
	if t.idle == 0 {
		return nil
	}
	before := make([]time.Duration, len(t.systems))
	for i, s := range t.systems {
		before[i] = s.cpu()
	}
	began := time.Now()
	if err := t.profiled(ctx, t.shape.Name+"-idle", t.systems, func() error {
		return fleet.Pause(ctx, t.idle)
	}); err != nil {
		return err
	}
	for i, s := range t.systems {
		progress("%s, idle: %.1f ms of CPU a second and node",
			s.name, float64((s.cpu()-before[i]).Microseconds())/1e3/time.Since(began).Seconds()/float64(len(s.pids)))
	}
	return nil
}

// peer returns the index of VictoriaMetrics, or -1.
func (t *trial) peer() int {
	return slices.IndexFunc(t.systems, func(s *system) bool { return s.peer })
}

// compared returns a cell of the table: a figure, or its ratio to the peer's and both.
func compared[T any](all []T, i, peer int, figure func(T) float64) string {
	ours := figure(all[i])
	if peer < 0 {
		return formatFigure(ours)
	}
	theirs := figure(all[peer])
	return fmt.Sprintf("**%.2g** (%s / %s)", ours/theirs, formatFigure(ours), formatFigure(theirs))
}

// formatFigure returns three significant digits, or all digits of a large number.
func formatFigure(figure float64) string {
	if figure >= 100 {
		return fmt.Sprintf("%.0f", figure)
	}
	return fmt.Sprintf("%.3g", figure)
}

func (t *trial) print(out io.Writer, took []loaded) {
	peer := t.peer()
	for i, s := range t.systems {
		progress("%s, %s: %.2f CPU s a million acknowledged, %.2f settled, %d MiB at most, %.2f B a sample, "+
			"a log of %d MiB at most",
			t.shape.Title, s.name, took[i].cpuAcked(), took[i].cpuSettled(), took[i].memory.Peak/mebi,
			took[i].bytesASample(), took[i].logMost/mebi)
		if planned := time.Duration(float64(t.shape.Span()) / t.shape.Speed); took[i].wall > planned*5/4 {
			progress("%s took %v instead of %v: it flushed more often than in real time, so its CPU time is too high",
				s.name, took[i].wall.Round(time.Second), planned)
		}
		if i == peer {
			continue
		}
		_, _ = fmt.Fprintf(out, "| %s \t| %s \t| %.1f \t", t.shape.Title, s.name, float64(took[i].samples)/1e6)
		for _, figure := range []func(loaded) float64{
			loaded.cpuSettled,
			func(l loaded) float64 { return float64(l.memory.Peak / mebi) },
			func(l loaded) float64 { return float64(l.memory.Resident / mebi) },
			func(l loaded) float64 { return float64(l.memory.Anon / mebi) },
			loaded.bytesASample, loaded.withLogASample,
		} {
			_, _ = fmt.Fprintf(out, "| %s \t", compared(took, i, peer, figure))
		}
		_, _ = fmt.Fprintln(out, "|")
	}
}

// onAll calls do for all systems at once and returns when all have ended.
func onAll(systems []*system, do func(i int, s *system) error) error {
	errs := make([]error, len(systems))
	var wg sync.WaitGroup
	for i, s := range systems {
		wg.Go(func() {
			if err := do(i, s); err != nil {
				errs[i] = fmt.Errorf("%s: %w", s.name, err)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// source yields the requests of a load.
type source struct {
	next  func() scrape.Request // returns one without samples at the end
	speed float64               // how many times faster than real time they are sent
}

// sendShape sends a load to all systems, waits until they are settled, and returns what it took.
func sendShape(ctx context.Context, load source, systems []*system, connections int) ([]loaded, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	queues := produce(ctx, load, len(systems))
	all := make([]loaded, len(systems))
	return all, onAll(systems, func(i int, s *system) (err error) {
		defer func() {
			if err != nil {
				cancel()
			}
		}()
		l, cpu, began := &all[i], s.cpu(), time.Now()
		logMost := s.watchLogs(ctx)
		l.samples, err = consume(ctx, s, queues[i], connections)
		l.logMost = logMost()
		if err != nil {
			return err
		}
		l.acked, l.wall = s.cpu()-cpu, time.Since(began)
		return l.settle(ctx, s, cpu)
	})
}

// produce puts each request into the queue of every system when its time has come, until the load or ctx ends.
func produce(ctx context.Context, load source, systems int) []chan scrape.Request {
	queues := make([]chan scrape.Request, systems)
	for i := range queues {
		queues[i] = make(chan scrape.Request, requestsAhead)
	}
	go func() {
		defer func() {
			for _, queue := range queues {
				close(queue)
			}
		}()
		began := time.Now()
		for r := load.next(); r.Samples > 0; r = load.next() {
			if fleet.Pause(ctx, time.Until(began.Add(time.Duration(float64(r.Due)/load.speed)))) != nil {
				return
			}
			for _, queue := range queues {
				select {
				case queue <- r:
				case <-ctx.Done():
					return
				}
			}
		}
	}()
	return queues
}

// consume sends what is in the queue on some connections, as Prometheus does.
func consume(ctx context.Context, s *system, queue <-chan scrape.Request, connections int) (int, error) {
	clients := make([]*node.Client, len(s.urls))
	for i, url := range s.urls {
		clients[i] = node.NewClient(url, connections)
		defer clients[i].Close()
	}
	var samples atomic.Int64
	group, sending := errgroup.WithContext(ctx)
	for range connections {
		group.Go(func() error {
			for r := range queue {
				err := post(sending, clients[r.Turn%len(clients)], remotePath, r.Body, remoteHeaders...)
				switch {
				case s.allowsRejections && errors.Is(err, errRejected):
					s.rejected.Add(1)
				case err != nil:
					return err
				}
				samples.Add(int64(r.Samples))
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return int(samples.Load()), err
	}
	return int(samples.Load()), context.Cause(ctx)
}

// check compares query results of all systems with what was sent.
func (t *trial) check(ctx context.Context, checks []scrape.Check) error {
	return onAll(t.systems, func(_ int, s *system) error { return s.check(ctx, checks) })
}

func (s *system) check(ctx context.Context, checks []scrape.Check) error {
	client := node.NewClient(s.urls[0], 1)
	defer client.Close()
	var errs []error
	for _, check := range checks {
		response, err := client.PromQL(ctx, check.Query, check.At)
		if err == nil {
			err = check.Compare(response)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
