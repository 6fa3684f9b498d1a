package faults

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// errViolation marks what no fault excuses and no retry corrects, such as a wrong result.
var errViolation = errors.New("violation")

func violation(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errViolation, fmt.Sprintf(format, args...))
}

// onlyViolation drops the errors that a fault excuses.
func onlyViolation(err error) error {
	if errors.Is(err, errViolation) {
		return err
	}
	return nil
}

// read reads everything through each running node: as samples, from rollups, and by PromQL.
func (r *rig) read(ctx context.Context) error {
	l := r.ledger()
	var errs []error
	for _, n := range r.fleet.Nodes {
		if n.Process == nil {
			continue
		}
		err := errors.Join(l.checkExport(ctx, n.Client), l.checkAggregate(ctx, n.Client), l.checkPromQL(ctx, n.Client),
			l.checkDashboard(ctx, n.Client))
		if err != nil {
			errs = append(errs, fmt.Errorf("read through %s: %w", n.Name, err))
		}
	}
	return errors.Join(errs...)
}

// readTimeout bounds how long a node waits for a shard that is unavailable.
const readTimeout = "2s"

// export returns all samples. One that was never written, or is there twice, is a violation.
func export(ctx context.Context, c *node.Client) (map[sample]bool, error) {
	response, err := c.Do(ctx, http.MethodGet, "/samples?metric=m&format=csv&timeout="+readTimeout, "")
	if err != nil || response.Status == http.StatusNotFound {
		return nil, err
	}
	if response.Status != http.StatusOK {
		return nil, &node.StatusError{Request: "GET /samples", Response: response}
	}
	found := map[sample]bool{}
	_, rows, _ := strings.Cut(response.Body, "\n")
	for row := range strings.Lines(rows) {
		s, valid := parseRow(row)
		if !valid || found[s] {
			return nil, violation("the exported sample %q is wrong or repeated", row)
		}
		found[s] = true
	}
	return found, nil
}

func parseRow(row string) (s sample, valid bool) {
	fields := strings.Split(strings.TrimSpace(row), ",")
	if len(fields) != 3 {
		return s, false
	}
	at, timeErr := time.Parse(time.RFC3339, fields[0])
	value, valueErr := strconv.ParseFloat(fields[1], 64)
	series, seriesErr := strconv.Atoi(fields[2])
	s = sample{series: series, second: int(at.Sub(origin).Seconds())}
	return s, errors.Join(timeErr, valueErr, seriesErr) == nil && value == s.value()
}

func (l ledger) checkExport(ctx context.Context, c *node.Client) error {
	found, err := export(ctx, c)
	if err != nil {
		return err
	}
	return l.checkSamples(found)
}

func (l ledger) checkSamples(found map[sample]bool) error {
	var counts [batchCount]int
	for s := range found {
		counts[s.batch()]++
	}
	for b := range batch(batchCount) {
		if least, most := l.bounds(b); counts[b] < least || counts[b] > most {
			return violation("the export has %d samples of batch %d, want %d to %d", counts[b], b, least, most)
		}
	}
	return nil
}

// bounds returns how many samples of a batch may exist.
func (l ledger) bounds(b batch) (least, most int) {
	switch l.batches[b] {
	case present:
		return b.size(), b.size()
	case unknown:
		return 0, b.size()
	default:
		return 0, 0
	}
}

func (l ledger) checkCount(reader string, count int) error {
	var least, most int
	for b := range batch(batchCount) {
		low, high := l.bounds(b)
		least += low
		most += high
	}
	if count < least || count > most {
		return violation("%s counts %d samples, want %d to %d", reader, count, least, most)
	}
	return nil
}

func isNotFound(err error) bool {
	status, ok := errors.AsType[*node.StatusError](err)
	return ok && status.Status == http.StatusNotFound
}

func (l ledger) checkAggregate(ctx context.Context, c *node.Client) error {
	var result struct{ Aggregations struct{ Count int } }
	err := c.Get(ctx, "/aggregate", &result, "metric", "m", "timeout", readTimeout,
		"from", sample{}.timestamp(), "to", batch(batchCount).sample(0).timestamp())
	if err != nil && !isNotFound(err) {
		return err
	}
	return l.checkCount("/aggregate", result.Aggregations.Count)
}

func (l ledger) checkPromQL(ctx context.Context, c *node.Client) error {
	var response struct {
		Data struct{ Result []struct{ Value [2]any } }
	}
	err := c.Get(ctx, "/api/v1/query", &response, "query", "sum(count_over_time(m[20d]))", "timeout", readTimeout)
	if err != nil {
		return err
	}
	count := 0
	for _, series := range response.Data.Result {
		if count, err = strconv.Atoi(fmt.Sprint(series.Value[1])); err != nil {
			return violation("PromQL counts %v samples", series.Value[1])
		}
	}
	return l.checkCount("PromQL", count)
}

func (l ledger) checkDashboard(ctx context.Context, c *node.Client) error {
	if l.dashboard != present {
		return nil
	}
	err := c.Get(ctx, "/dashboards/d", new(any))
	if isNotFound(err) {
		return violation("the dashboard is missing")
	}
	return err
}

// checkReplicas returns nil if every node has a replica of each shard, and they are equal.
func (r *rig) checkReplicas(ctx context.Context) error {
	if len(r.fleet.Nodes) == 1 {
		return nil
	}
	view, err := r.first().View(ctx)
	if err != nil {
		return err
	}
	if err := view.Whole(len(r.fleet.Nodes), 0); err != nil {
		return err
	}
	return r.first().Verify(ctx)
}

// serveAll starts the nodes that do not run, and waits until all reads are right and all replicas equal.
func (r *rig) serveAll(ctx context.Context) error {
	return r.run(ctx, (*rig).finishRestore, (*rig).start, retry((*rig).read), retry((*rig).checkReplicas))
}

// finishRestore repeats a restore that was not acknowledged, as its user would. If the directory is rejected as used,
// a node can start on it, so it must be complete.
func (r *rig) finishRestore(ctx context.Context) error {
	if r.ledger().restore != unknown {
		return nil
	}
	return r.change(&r.mu.ledger.restore, present, func() error {
		if err := r.restore(ctx); err != nil && !strings.Contains(err.Error(), "expected an empty directory") {
			return err
		}
		return nil
	})
}

// checkState starts the nodes on a state, which must have all that was acknowledged. So must a backup in it.
func (r *rig) checkState(ctx context.Context, s state) error {
	if err := r.run(ctx, load(s), (*rig).serveAll); err != nil {
		return err
	}
	_, exists := s.image[backupFile]
	switch {
	case s.ledger.backup == present && !exists:
		return violation("the backup is missing")
	case s.ledger.backup != absent && exists:
		s.ledger.batches[finalBatch] = absent
		return r.run(ctx, load(s.onlyBackup()), (*rig).restore, (*rig).serveAll)
	default:
		return nil
	}
}

// onlyBackup returns the state after the loss of the nodes.
func (s state) onlyBackup() state {
	s.image = image{backupFile: s.image[backupFile]}
	s.ledger.backup = absent // from now on an input
	return s
}
