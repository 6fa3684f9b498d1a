// Command bench loads this store and VictoriaMetrics with the same samples, runs the same queries on both, checks all
// results, and prints a comparison.
//
// Without -shapes it measures one node and three with hosts that report ten metrics every ten seconds (package
// workload, engine.go). With -shapes it measures what Prometheus sends (package scrape, shapes.go), queries over a
// month of that (package month, month.go), their refreshes (refresh.go), a year with an archive (package aged,
// aged.go) and its first views (firstyear.go), many series (cardinality.go), a few scraped hosts (everyday.go), single
// requests of the basic API (basic.go), orders and requests beside plain DuckDB (package analysis, analysis.go), or how
// costs grow with the days in a shard (history.go). docs/performance.md and README.md have the results.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/workload"
)

type options struct {
	watched bool
	binary  string
	before  string
	peer    string
	etcd    string
	haproxy string
	systems string
	seed    uint64
	profile string

	// Of the main benchmark.
	hosts, times, step int
	rounds, loads      int
	chosen             string

	// Of shapes.
	shapes       string
	scale, speed float64
	span         time.Duration
	connections  int
	refreshes    int
	idle         time.Duration
	data         string // keeps the data directories of the shape month
	dashboards   string // a pattern of files, whose queries the shape month runs

	// Of cardinalityShapes.
	sizes          []int
	scrapes, ended int

	// Of the shapes in analysis.go.
	orders []int
	parts  []string

	gigabytes float64 // of the shape history

	// Of the shape everyday.
	targets                      []int
	prometheus, prometheusConfig string

	settings []string // of nodes, from -env

	environment, peerFlags []string // further settings of nodes and of VictoriaMetrics
	memory                 string   // of each system, as Docker has it; empty: no limit
}

// samplesMax keeps a mistaken number from filling the disk.
const samplesMax = 1_000_000_000

// gigabytesMax does the same for the shape history.
const gigabytesMax = 10

// stepMax keeps the walks between 0 and 100.
const stepMax = 1_000

func main() {
	o := options{sizes: []int{100_000}, orders: []int{100_000}, parts: analysisParts, targets: []int{0, 5, 50}}
	flag.StringVar(&o.binary, "binary", "bin/raftmetrics", "the server to measure")
	flag.StringVar(&o.before, "before", "", "another version's binary, which is measured too")
	flag.StringVar(&o.peer, "peer", "", "VictoriaMetrics' binary, which is measured too")
	flag.StringVar(&o.etcd, "etcd", "", "etcd's binary, which the shape basic measures too")
	flag.StringVar(&o.haproxy, "haproxy", "", "HAProxy's binary, which the shape refresh puts before three nodes")
	flag.StringVar(&o.systems, "systems", "", "systems to measure, of one,before,three,peer; empty: all there are")
	flag.Uint64Var(&o.seed, "seed", 1, "seed of the values")
	flag.StringVar(&o.profile, "profile", "", "write CPU profiles of all nodes to files whose names begin so")
	flag.IntVar(&o.hosts, "hosts", 100, "hosts of the load, each with 10 metrics")
	flag.IntVar(&o.times, "samples", 10_000, "samples of each series")
	flag.IntVar(&o.step, "step", workload.StepUsual, "deviation of the load's random walks, in hundredths")
	flag.IntVar(&o.rounds, "rounds", 5, "rounds of each query, of which the median counts")
	flag.IntVar(&o.loads, "loads", 1,
		"fresh loads of each system, or of some shapes restarts before a query, of which the median counts")
	flag.StringVar(&o.chosen, "ask", "",
		"queries to run, such as Q1,Q5 or, of the shape month, topk,sql-daily; or none; "+
			"of the shape aged, the part archive or payloads; of the shape events, such as total,bill; "+
			"of the shape basic, some of requests,panels,flushes; of the shapes refresh*, some of one,three,small; "+
			"of the shapes shop and shares, such as top,p95; empty: all")
	flag.StringVar(&o.shapes, "shapes", "",
		"measure these shapes of data instead: all, or a comma list of "+shapeNames())
	flag.Float64Var(&o.scale, "scale", 1, "how many times the metrics the shapes have")
	flag.Float64Var(&o.speed, "speed", 0,
		"how many times faster than real time the shapes are sent; 0: each as it is made for")
	flag.DurationVar(&o.span, "span", 0, "time that the samples of a shape cover; 0: as each is made")
	flag.IntVar(&o.connections, "connections", 1,
		"connections that send the shapes to each system; Prometheus opens more where one is too slow")
	flag.IntVar(&o.refreshes, "refreshes", 2, "how often each dashboard is loaded")
	flag.DurationVar(&o.idle, "idle", 0, "how long the systems are idle before the shapes are sent, to measure that")
	flag.BoolVar(&o.watched, "watched", false, "people look at dashboards every minute while a shape is sent")
	flag.StringVar(&o.data, "data", "",
		"keep the data of the shape month or hosts in this folder; what is there is not loaded again")
	flag.StringVar(&o.dashboards, "dashboards", "",
		"the shape month runs the queries of these Grafana dashboards, such as 'dir/*.json', over data made for them")
	flag.StringVar(&o.memory, "memory", "", "run each system in a container with this much memory, such as 512m")
	flag.Func("series", "series of the shapes series, restart and churn, or events of the shapes events, shares "+
		"and periods, as a comma list (default 100000)",
		func(text string) (err error) {
			o.sizes, err = parseSizes(text)
			return err
		})
	flag.Func("orders", "orders of the shape shop, as a comma list (default 100000)", func(text string) (err error) {
		o.orders, err = parseSizes(text)
		return err
	})
	flag.Func(
		"parts",
		"what the shapes shop, shares, ended-hosts and archived-counters measure besides later queries: "+
			"none, or some of first,sql,console,arriving (default all)",
		func(text string) (err error) {
			o.parts, err = parseParts(text)
			return err
		},
	)
	flag.IntVar(&o.scrapes, "scrapes", 12,
		"scrapes of known series in the shapes series and restart; more where that is under a million samples")
	flag.IntVar(&o.ended, "ended", 1_000_000, "ended series of the shape churn")
	flag.Float64Var(&o.gigabytes, "gigabytes", 1,
		"GB of the smaller node of the shape history; the larger one has ten times as much")
	flag.StringVar(&o.prometheus, "prometheus", "", "the binary of Prometheus 3, for the shapes everyday and restart")
	flag.Func("targets", "hosts of the shape everyday (default: 0, 5 and 50 in turn)", func(text string) error {
		count, err := strconv.ParseUint(text, 10, 16)
		o.targets = []int{int(count)}
		return err
	})
	flag.Func("env", "a setting of the nodes, as NAME=value; may be repeated", func(setting string) error {
		o.settings = append(o.settings, setting)
		return nil
	})
	flag.Parse()
	// If the reader of the output goes away, no servers may be left behind. Writing then fails, which ends the run
	// cleanly.
	signal.Ignore(syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := o.check()
	if err == nil {
		err = run(ctx, o, os.Stdout)
	}
	stop()
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func (o options) check() error {
	if o.hosts < 1 || o.times < 1 || o.rounds < 1 || o.loads < 1 {
		return errors.New("-hosts, -samples, -rounds and -loads must be at least 1")
	}
	if o.scale <= 0 || o.speed < 0 || o.span < 0 || o.idle < 0 || o.connections < 1 || o.refreshes < 1 {
		return errors.New("-scale, -connections and -refreshes must be more than 0, -speed, -span and -idle not less")
	}
	if o.scrapes < 1 || o.ended < 0 {
		return errors.New("-scrapes must be at least 1, and -ended at least 0")
	}
	if o.gigabytes <= 0 || o.gigabytes > gigabytesMax {
		return fmt.Errorf("-gigabytes is %v; expected more than 0, and at most %d", o.gigabytes, gigabytesMax)
	}
	if o.memory != "" && o.shapes == "" {
		return errors.New("-memory needs -shapes")
	}
	if o.step < 0 || o.step > stepMax {
		return fmt.Errorf("-step is %d; expected 0 to %d", o.step, stepMax)
	}
	if samples := o.shape().Samples(); samples > samplesMax {
		return fmt.Errorf("%d hosts x 10 x %d are %d samples; expected at most %d",
			o.hosts, o.times, samples, samplesMax)
	}
	return nil
}

func (o options) shape() workload.Shape {
	return workload.Shape{Hosts: o.hosts, Times: o.times, Seed: o.seed, Step: o.step}
}

// run measures in a temporary folder.
func run(ctx context.Context, o options, out io.Writer) (err error) {
	folder, err := os.MkdirTemp("", "raftmetrics-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	if o.shapes != "" {
		table := tabwriter.NewWriter(out, 0, 0, 0, ' ', 0)
		return errors.Join(measureShapes(ctx, o, folder, table), table.Flush())
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	return errors.Join(measureEngine(ctx, o, folder, table), table.Flush())
}
