package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/analysis"
)

// The parts that -parts chooses. Later queries by /aggregate or PromQL are always measured.
const (
	partFirst    = "first"    // a restart before each query
	partSQL      = "sql"      // each query as a statement too
	partConsole  = "console"  // the requests of the console's first pages
	partArriving = "arriving" // each query again, with new orders before each turn
)

var analysisParts = []string{partFirst, partSQL, partConsole, partArriving}

// analysisTrial is one dataset of package analysis in all systems, and in plain DuckDB.
type analysisTrial struct {
	trial
	data     analysis.Dataset
	plain    *plainDuckDB // nil if the dataset has no table
	report   analysisReport
	failures error
}

func startOfToday() time.Time { return time.Now().UTC().Truncate(24 * time.Hour) }

// measureShop imports a year of orders, whose series then end.
func measureShop(ctx context.Context, o options, folder string, out io.Writer) (failures error) {
	for _, count := range o.orders {
		data, err := analysis.Shop(count, o.seed, startOfToday())
		if err != nil {
			return err
		}
		failures = errors.Join(failures, o.analyse(ctx, data, folder, out, func(t *analysisTrial) error {
			if err := t.endSeries(ctx); err != nil {
				return err
			}
			if err := t.measureQueries(ctx, ""); err != nil {
				return err
			}
			return t.measureBesideWrites(ctx)
		}))
	}
	return failures
}

// measureShares writes a month of requests. Their series stay active, as those of a running service do.
func measureShares(ctx context.Context, o options, folder string, out io.Writer) (failures error) {
	o.environment = []string{"SERIES_END_AFTER=1000h"}
	for _, count := range o.sizes {
		data := analysis.Calls(count, startOfToday())
		failures = errors.Join(failures, o.analyse(ctx, data, folder, out, func(t *analysisTrial) error {
			return t.measureQueries(ctx, "")
		}))
	}
	return failures
}

// measureEndedHosts charts one replaced host after another.
func measureEndedHosts(ctx context.Context, o options, folder string, out io.Writer) error {
	return o.analyse(ctx, analysis.EndedHosts(startOfToday()), folder, out, func(t *analysisTrial) error {
		if err := t.endSeries(ctx); err != nil {
			return err
		}
		return t.measureQueries(ctx, "")
	})
}

// measureArchivedCounters compares the monthly increase of counters before and after archiving.
func measureArchivedCounters(ctx context.Context, o options, folder string, out io.Writer) error {
	data, err := analysis.Counters(startOfToday())
	if err != nil {
		return err
	}
	o.peer = ""
	return o.analyse(ctx, data, folder, out, func(t *analysisTrial) error {
		const inShards, archived = "in shards, ", "archived, "
		if err := t.measureQueries(ctx, inShards); err != nil {
			return err
		}
		if err := t.archiveAll(ctx); err != nil {
			return err
		}
		defer t.report.addRatios(archived, inShards, "archived / in shards, ")
		return t.measureQueries(ctx, archived)
	})
}

// analyse loads each system once, calls measure, and prints the figures even after a failure.
func (o options) analyse(
	ctx context.Context, data analysis.Dataset, folder string, out io.Writer, measure func(*analysisTrial) error,
) (err error) {
	o.peerFlags = []string{
		"-influxSkipSingleField", "-search.maxQueryDuration=10m", "-search.maxUniqueTimeseries=100000000",
	}
	data.Queries = slices.DeleteFunc(data.Queries, func(q analysis.Query) bool {
		return (q.IsPage && !o.hasPart(partConsole)) || (o.chosen != "" && !isListed(o.chosen, q.Name))
	})
	if len(data.Queries) == 0 {
		return fmt.Errorf("-ask is %q, which names no query of %s; README.md lists them", o.chosen, data.Name)
	}
	t := &analysisTrial{
		trial: trial{options: o, folder: filepath.Join(folder, "analysis"), starters: o.analysisStarters()}, data: data,
	}
	defer func() { //nolint:contextcheck // What was started ends in any case.
		err = errors.Join(err, t.failures, t.report.print(out, data.Name), t.plain.close(), t.stop(),
			os.RemoveAll(t.folder))
		if err != nil {
			err = fmt.Errorf("%s: %w", data.Name, err)
		}
	}()
	if err := t.loadAll(ctx); err != nil {
		return err
	}
	return measure(t)
}

// analysisStarters has three nodes only if -systems names them. Without one, the other version has three too.
func (o options) analysisStarters() []starter {
	switch {
	case !isListed(o.systems, "three"):
		return o.singleNodes()
	case isListed(o.systems, "one"):
		return starters(o)
	}
	return o.threeNodes()
}

func (o options) hasPart(part string) bool { return slices.Contains(o.parts, part) }

// parseParts reads the value of -parts.
func parseParts(text string) ([]string, error) {
	if text == "none" {
		return nil, nil
	}
	parts := strings.Split(text, ",")
	for _, part := range parts {
		if !slices.Contains(analysisParts, part) {
			return nil, fmt.Errorf("%q is unknown; expected none, or some of %v", part, analysisParts)
		}
	}
	return parts, nil
}

// isListed reports whether a comma list has a name.
func isListed(list, name string) bool { return slices.Contains(strings.Split(list, ","), name) }
