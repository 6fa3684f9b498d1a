package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const truthQueries = 60 // of each kind, in each place of the samples

// truth compares a cluster's results with the simulated signals that it has sampled.
type truth struct {
	*rand.Rand
	t        *testing.T
	fleet    *fleet.Fleet
	zone     *time.Location
	ahead    time.Duration // of the nodes' clocks
	counters []*counterSignal
	devices  []*deviceSignal
}

func (w *truth) now() time.Time { return time.Now().Add(w.ahead) }

// TestAggregatesAgreeWithSignals samples signals whose speed and integral are known, in random ways. Rates and
// time-weighted values must be those of the signals, wherever the samples are stored.
func TestAggregatesAgreeWithSignals(t *testing.T) {
	t.Parallel()
	for _, workers := range []int{0, 2} {
		t.Run(fmt.Sprint("nodes=", workers+1), func(t *testing.T) {
			t.Parallel()
			if workers > 0 {
				tier.Slow(t)
			}
			store := s3test.Start(t)
			w := startTruth(t, workers, store)
			w.compareLateSenders()
			w.compare("memory")
			w.seal()
			if !testing.Short() { // The next comparison reads sealed files too.
				w.compare("sealed files")
			}
			w.archive(store.URL("truth"), signalsBegin.AddDate(0, 0, signalDays/2))
			w.compare("archive and shards")
			if !testing.Short() {
				w.archive(store.URL("truth"), signalsBegin.AddDate(0, 0, signalDays+1))
				w.compare("archive")
			}
		})
	}
}

func startTruth(t *testing.T, workers int, store *s3test.Server) *truth {
	t.Helper()
	seed := testseed.Get(t) + uint64(workers)
	tokens := filepath.Join(t.TempDir(), "tokens")
	must(t, os.WriteFile(tokens, []byte("admin admin "+node.Token+"\n"+`web read{app="web"} `+partToken+"\n"), 0o600))
	// The archive needs old signals, and a clock that does not look unset.
	ahead := max(0, time.Until(signalsBegin.AddDate(1, 0, 0)))
	environment := []string{
		"TOKENS_FILE=" + tokens, "RAFTMETRICS_TEST_SEAL_BYTES=1024", nodetest.ClockAt(t, time.Now().Add(ahead)),
	}
	for name, value := range store.Env() {
		environment = append(environment, name+"="+value)
	}
	zone, err := time.LoadLocation("Europe/Rome")
	must(t, err)
	w := &truth{
		Rand: rand.New(rand.NewPCG(seed, 0)), t: t, fleet: prepare(t, workers, environment...),
		zone: zone, ahead: ahead,
	}
	must(t, w.fleet.Start(t.Context()))
	var lines []string
	for i := range 8 {
		app := []string{"web", "db"}[i%2]
		w.counters = append(w.counters, newCounterSignal(w.Rand, app, i, &lines))
		w.devices = append(w.devices, newDeviceSignal(w.Rand, app, i, &lines))
	}
	for some := range slices.Chunk(lines, 10_000) {
		w.send(http.MethodPost, "/write?precision=ms", strings.Join(some, "\n"))
	}
	return w
}

// send repeats a request that is safe to repeat until it succeeds.
func (w *truth) send(method, path, body string) {
	w.t.Helper()
	must(w.t, fleet.Await(w.t.Context(), healMax, func(ctx context.Context) error {
		r, err := w.fleet.Nodes[0].Client.Do(ctx, method, path, body)
		if err == nil && r.Status >= http.StatusMultipleChoices {
			err = fmt.Errorf("%s %s: %d %s", method, path, r.Status, r.Body)
		}
		return err
	}))
}

// seal flushes until each node has sealed files.
func (w *truth) seal() {
	w.t.Helper()
	must(w.t, fleet.Await(w.t.Context(), healMax, func(ctx context.Context) error {
		if _, err := w.fleet.Nodes[0].Client.Do(ctx, http.MethodPost, "/cluster/flush", ""); err != nil {
			return err
		}
		for _, n := range w.fleet.Nodes {
			if len(files(w.t, n, "shards/*/*.sealed")) == 0 {
				return errors.New(n.Name + " has no sealed file")
			}
		}
		return nil
	}))
}

// archive moves the days before a date to the archive.
func (w *truth) archive(url string, before time.Time) {
	w.t.Helper()
	w.send(http.MethodPut, "/cluster/archive",
		fmt.Sprintf(`{"url":%q,"after":"1d","keep_local":"%dd"}`, url, w.now().Sub(before)/day))
	must(w.t, fleet.Await(w.t.Context(), healMax, func(ctx context.Context) error {
		if dropped := droppedBefore(ctx, w.fleet.Nodes[0]); dropped.Before(before) {
			return fmt.Errorf("days are dropped before %v, want %v", dropped, before)
		}
		return nil
	}))
}

// truthQuery is a random request for a range within the signals' time.
type truthQuery struct {
	from, to time.Time
	onlyWeb  bool // through the restricted token
	params   []string

	width, offset time.Duration // of the windows
}

func (w *truth) query(metric, aggregations string) truthQuery {
	window := []string{"", "15s", "5m", "1h", "6h", "1d"}[w.IntN(6)]
	length := map[string]time.Duration{"15s": time.Hour, "5m": day}[window]
	if length == 0 {
		length = (signalDays - 2) * day
	}
	unit := []time.Duration{time.Second, time.Hour}[w.IntN(2)]
	length = (time.Hour + time.Duration(w.Int64N(int64(length)))).Truncate(unit)
	q := truthQuery{onlyWeb: w.IntN(4) == 0}
	q.from = signalsBegin.Add(12*time.Hour + time.Duration(w.Int64N(int64((signalDays-1)*day-length)))).Truncate(unit)
	q.to = q.from.Add(length)
	q.params = []string{
		"metric", metric, "agg", aggregations, "from", q.from.Format(time.RFC3339), "to", q.to.Format(time.RFC3339),
		"group_by", []string{"", "app"}[w.IntN(2)],
	}
	if window != "" {
		q.params = append(q.params, "window", window, "timezone", w.zone.String(), "fill", []string{"", "0"}[w.IntN(2)])
		q.width, _ = time.ParseDuration(strings.Replace(window, "1d", "24h", 1))
		if w.IntN(2) == 0 { // 02:30 occurs twice on one of the days.
			q.offset = []time.Duration{6 * time.Hour, -2 * time.Hour, 150 * time.Minute, 7 * time.Second}[w.IntN(4)]
			q.params = append(q.params, "window_offset", q.offset.String())
		}
	}
	return q
}

// checkBounds compares the starts and ends of windows with the local clock.
func (w *truth) checkBounds(q truthQuery, bounds ...time.Time) {
	w.t.Helper()
	for _, at := range bounds {
		hour, minute, second := at.In(w.zone).Clock()
		clock := time.Duration(3600*hour+60*minute+second) * time.Second
		if q.width > 0 && (clock-q.offset)%q.width != 0 {
			w.t.Fatalf("%v: a window starts or ends at %v", q.params, at.In(w.zone))
		}
	}
}

// truthCell is a window of a result, cut to the range.
type truthCell struct {
	app        string // "" for all
	start, end time.Time
	values     node.Aggregations
}

func (c *truthCell) has(app string) bool { return c.app == "" || c.app == app }

// read returns the cells of a result, from any node.
func (w *truth) read(q truthQuery) (cells []truthCell) {
	w.t.Helper()
	token, only := node.Token, ""
	if q.onlyWeb {
		token, only = partToken, "web"
	}
	type part struct {
		Tags            map[string]string
		Start, End      time.Time
		Aggregations    node.Aggregations
		Groups, Windows []part
	}
	var result part
	must(w.t, fleet.Await(w.t.Context(), healMax, func(ctx context.Context) error {
		r, err := w.fleet.Nodes[w.IntN(len(w.fleet.Nodes))].Client.Do(ctx, http.MethodGet,
			"/aggregate"+parameters(q.params...), "", "Authorization", "Bearer "+token)
		if err != nil || isTransient(r) {
			return errors.Join(err, errors.New(r.Body))
		}
		if r.Status != http.StatusOK {
			w.t.Fatalf("%v: %d %s", q.params, r.Status, r.Body)
		}
		return json.Unmarshal([]byte(r.Body), &result)
	}))
	for _, group := range append(result.Groups, result) {
		for _, window := range group.Windows {
			w.checkBounds(q, window.Start, window.End)
		}
		group.Start, group.End = q.from, q.to
		for _, window := range append(group.Windows, group) {
			c := truthCell{app: cmp.Or(group.Tags["app"], only), values: window.Aggregations}
			c.start = slices.MaxFunc([]time.Time{window.Start, q.from}, time.Time.Compare)
			c.end = slices.MinFunc([]time.Time{window.End, q.to}, time.Time.Compare)
			if c.values != nil {
				cells = append(cells, c)
			}
		}
	}
	return cells
}

func (w *truth) compare(place string) {
	w.t.Helper()
	w.compareGaps(place)
	rates, sharp, held := 0, 0, 0
	for range truthQueries {
		q := w.query("requests_total", "rate")
		for _, c := range w.read(q) {
			want, tolerance := w.speedIn(c)
			if got := *c.values["rate"]; math.Abs(got-want) > tolerance {
				w.t.Fatalf("%s: %v: the rate of %q from %v is %v, want %v ± %v", place, q.params, c.app, c.start, got,
					want, tolerance)
			}
			rates++
			if tolerance <= 0.02*want {
				sharp++
			}
		}
		held += w.compareDevices(place)
		w.compareCounts(place)
	}
	if sharp < rates/4 || held == 0 {
		w.t.Errorf("%s: only %d of %d rates are known within 2 %%, and %d other values", place, sharp, rates, held)
	}
	w.t.Logf("%s: %d rates, %d of them within 2 %%; %d exact time-weighted windows", place, rates, sharp, held)
}

// compareCounts compares the numbers of samples in windows, which come from rollups where those fit the windows.
func (w *truth) compareCounts(place string) {
	w.t.Helper()
	q := w.query("requests_total", "count")
	countIn := func(c truthCell) (count float64) {
		for _, s := range w.counters {
			if c.has(s.app) {
				first, _ := slices.BinarySearchFunc(s.times, c.start, time.Time.Compare)
				end, _ := slices.BinarySearchFunc(s.times, c.end, time.Time.Compare)
				count += float64(end - first)
			}
		}
		return count
	}
	q.to = q.to.Add(time.Microsecond) // The request includes its last instant.
	total := 0.0
	for _, c := range w.read(q) {
		got := *c.values["count"]
		if want := countIn(c); got != want {
			w.t.Fatalf("%s: %v: %q from %v has %v samples, want %v", place, q.params, c.app, c.start, got, want)
		}
		total += got
	}
	whole := truthCell{start: q.from, end: q.to, app: map[bool]string{true: "web"}[q.onlyWeb]}
	if want := countIn(whole); total != want {
		w.t.Fatalf("%s: %v: the windows have %v samples, want %v", place, q.params, total, want)
	}
}

// speedIn returns the mean speed of a cell's counters, and how far the samples leave it open.
func (w *truth) speedIn(c truthCell) (speed, tolerance float64) {
	if c.end.Equal(c.start) { // the last instant of the range
		c.end = c.end.Add(time.Second)
	}
	seconds := c.end.Sub(c.start).Seconds()
	for _, s := range w.counters {
		if c.has(s.app) {
			speed += (s.total(c.end) - s.total(c.start)) / seconds
			tolerance += s.uncertainty(c.start, c.end) / seconds
		}
	}
	return speed, tolerance
}

// compareDevices compares one query of the power of devices that are on, and returns the number of its cells.
func (w *truth) compareDevices(place string) int {
	w.t.Helper()
	q, threshold := w.query("power", "integral,duration,time_avg"), []float64{0, 1000}[w.IntN(2)]
	q.params = append(q.params, "where", fmt.Sprint("value>", threshold), "hold", "forever")
	if q.from.Second() == 0 && q.to.Second() == 59 && q.width%time.Minute == 0 && q.offset%time.Minute == 0 {
		q.to = q.to.Add(time.Second) // Such a range includes all of its last second.
	}
	truthOf := func(c truthCell) (energy, seconds float64) {
		for _, d := range w.devices {
			if c.has(d.app) {
				e, s := d.above(threshold, c.start, c.end)
				energy, seconds = energy+e, seconds+s
			}
		}
		return energy, seconds
	}
	cells, total := w.read(q), 0.0
	for _, c := range cells {
		energy, seconds := truthOf(c)
		number := func(name string) float64 { return *cmp.Or(c.values[name], new(0.0)) }
		if number("integral") != energy || number("duration") != seconds ||
			math.Abs(number("time_avg")*seconds-energy) > 1e-14*energy {
			w.t.Fatalf("%s: %v: %q from %v has %v Ws in %v s at %v W, want %v Ws in %v s", place, q.params, c.app,
				c.start, number("integral"), number("duration"), number("time_avg"), energy, seconds)
		}
		total += energy
	}
	whole := truthCell{start: q.from, end: q.to, app: map[bool]string{true: "web"}[q.onlyWeb]}
	if want, _ := truthOf(whole); total != want {
		w.t.Fatalf("%s: %v: the windows have %v Ws, want %v", place, q.params, total, want)
	}
	return len(cells)
}
