package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	today = archive.Day(20_800)
	day   = 24 * time.Hour
	url   = "/archive"
)

var errInjected = fault.New(fault.Unavailable, outbound.CodeObjectStore, "injected")

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// sample is told from all others by its value.
type sample struct {
	Key   string
	At    metric.Timestamp
	Value float64
}

func (s sample) series() metric.Series { return must(metric.ParseSeriesKey(s.Key)) }

func (s sample) name() metric.Metric {
	name, _, _ := strings.Cut(s.Key, "{")
	return must(metric.New(name))
}

func (s sample) hiddenBy(h archive.Hidden) bool {
	return slices.ContainsFunc(h.Cutoffs, func(c archive.Cutoffs) bool { return c.Hides(s.name(), s.At) }) ||
		slices.ContainsFunc(h.Tombstones, func(t archive.Tombstone) bool {
			return t.Range.Contains(s.At) && t.Metric == s.name() && t.Matchers.Match(s.series().Tags())
		})
}

// world is a cluster with its store. It implements every port of the package, in one goroutine: at each call another
// party may act, and the call may fail before or after it has had its effect.
type world struct {
	t         *testing.T
	objects   map[string][]byte // by URL and name; shared by the clusters of a test
	cluster   *cluster.State
	changed   chan struct{}
	local     []sample
	bounds    [2]archive.Boundary
	cutoffs   metric.Cutoffs
	want      []sample
	now       metric.Timestamp
	young     bool
	follower  bool
	random    *rand.Rand
	failures  []error
	badMonth  archive.Version // that a query has found damaged
	late      []archive.Change
	intercept func(call string) error // before each call, and after it with the suffix " done"
	archiver  *Archiver
	admin     *Admin
}

func newWorld(t *testing.T, id string) *world {
	t.Helper()
	node := must(cluster.NewNode(must(cluster.NewNodeID("n1")), cluster.Embedded, "127.0.0.1:1", 1))
	w := &world{
		t: t, objects: map[string][]byte{}, now: today.Start() + 1, random: rand.New(rand.NewPCG(1, uint64(id[0]))),
		bounds: [2]archive.Boundary{archive.Unbounded(), archive.Unbounded()}, changed: make(chan struct{}),
		cluster: must(cluster.NewState(
			cluster.Blueprint{ClusterID: id, Shards: must(shard.NewMap(2, 2)), ReplicationFactor: 1},
			[]cluster.Node{node}, cluster.LevelMin)),
	}
	w.archiver, w.admin = NewArchiver(w.config()), NewAdmin(w.config())
	return w
}

func (w *world) config() Config {
	return Config{
		Cluster: w, Nodes: w, Stores: w, Files: w, Time: w, Replies: w, Clock: w, Timer: w, Entropy: w.random,
		Refresh:  w.Fence,
		Observer: w, Prober: w, Loader: w,
		Shards: ShardSource{
			Placement: w.cluster.Blueprint().Shards, Querier: w, Binder: w,
			Page: cursor.Size{Samples: 20, Series: cursor.Full.Series},
		},
	}
}

func (w *world) call(name string) error {
	if w.intercept == nil {
		return nil
	}
	return w.intercept(name)
}

// The cluster.

func (w *world) State() *cluster.State                   { return w.cluster }
func (w *world) state() archive.State                    { return w.cluster.Archive() }
func (w *world) Changed() <-chan struct{}                { return w.changed }
func (w *world) Fence(context.Context) error             { return w.call("fence") }
func (w *world) RetentionTime() (metric.Timestamp, bool) { return w.now, !w.follower }
func (w *world) Young() bool                             { return w.young }
func (w *world) HasLeader() bool                         { return true }
func (w *world) Times() outbound.Times                   { return outbound.Times{Cluster: w.now} }
func (w *world) Now() time.Time                          { panic("the archive must not read the wall clock") }
func (w *world) Monotonic() time.Duration                { return 0 }
func (w *world) After(d time.Duration) <-chan time.Time  { return time.After(d) }
func (w *world) TaskFailed(_ string, err error)          { w.failures = append(w.failures, err) }

func (w *world) ReadManifest(_ context.Context, _ string, v archive.Version) error {
	if v.Checksum == "" {
		return w.call("read probe")
	}
	return w.call("nodes")
}

func (w *world) ReadManifestOn(context.Context, []cluster.NodeID, string, archive.Version) error {
	return w.call("all nodes")
}

func (w *world) ChangeArchive(_ context.Context, c archive.Change) error {
	c = *must(meta.DecodeCommand(must(meta.EncodeCommand(meta.Command{Archive: &c})))).Archive
	w.late = append(w.late, c)
	if err := w.call("change"); err != nil {
		return err
	}
	next := w.cluster.Clone()
	if err := next.ChangeArchive(c); err != nil {
		return err
	}
	w.cluster = next
	return w.call("change done")
}

// The shards.

func (w *world) shardOf(s sample) shard.ID { return w.cluster.Blueprint().Shards.Of(s.series()) }

func (w *world) Bound(_ context.Context, id shard.ID, b archive.Boundary) error {
	if err := w.call("bound"); err != nil {
		return err
	}
	w.bounds[id] = w.bounds[id].With(b)
	w.local = slices.DeleteFunc(w.local, func(s sample) bool {
		return s.At < w.bounds[id].Of(s.name()).Cutoff() && w.shardOf(s) == id
	})
	return w.call("bound done")
}

func (w *world) Load(_ context.Context, id shard.ID, at archive.Boundary, c outbound.Columns) error {
	if err := w.call("load"); err != nil {
		return err
	}
	b := &w.bounds[id]
	if at.Epoch != b.Epoch || at.Load > b.Load {
		return archive.ErrClosed
	}
	if at.Load == b.Load {
		b.Load++
		for i, key := range c.Series {
			s := sample{c.Keys[key], metric.Timestamp(c.Timestamps[i]), c.Values[i]}
			if s.At >= w.cutoffs.Of(s.name()) {
				w.local = append(w.local, s)
			}
		}
	}
	return w.call("load done")
}

func (w *world) Read(ctx context.Context, target reads.Target, op reads.Op) (reads.Result, error) {
	switch op := op.(type) {
	case reads.Partials:
		return w.Partials(ctx, target.Read, op.Query)
	case reads.Samples:
		return w.Samples(ctx, target.Read, op.Query)
	case reads.PlanPage:
		return rawdata.OnePage, nil
	case reads.List:
		return w.ListSeries(ctx, target.Read, op.Listing)
	}
	return nil, reads.Unsupported(op)
}

func (w *world) ListSeries(_ context.Context, _ consistency.Read, l metric.Listing) ([]string, error) {
	var names []string
	for _, s := range w.local {
		if l.Covers(s.name()) {
			names = append(names, s.name().String())
		}
	}
	return l.Merge([][]string{names, nil}), nil
}

func (w *world) Samples(_ context.Context, read consistency.Read, q rawdata.Query) (rawdata.Result, error) {
	var all rawdata.Result
	budget := q.Budget()
	for _, selector := range q.Selectors() {
		found, err := w.selected(read, selector, budget)
		if err != nil {
			return nil, err
		}
		all = append(all, found)
	}
	return all, w.call("samples done")
}

func (w *world) selected(
	read consistency.Read, selector rawdata.Selector, budget *rawdata.Budget,
) (result []rawdata.Series, _ error) {
	found := map[string][]sample{}
	for _, s := range w.local {
		if selector.Range.Contains(s.At) && s.name() == selector.Metric && slices.Contains(read.Shards, w.shardOf(s)) &&
			(selector.Keys == nil || slices.Contains(selector.Keys, s.Key)) {
			found[s.Key] = append(found[s.Key], s)
		}
	}
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(found))) {
		slices.SortStableFunc(found[key], func(a, b sample) int { return int(a.At - b.At) })
		var times []int64
		var values []float64
		for _, s := range found[key] {
			times, values = append(times, int64(s.At)), append(values, s.Value)
		}
		columns := []rawdata.Column{rawdata.ColumnOf(times, values)}
		series := rawdata.Series{Series: found[key][0].series(), Columns: columns}
		if err := budget.Admit(&series); err != nil {
			return nil, err
		}
		result = append(result, series)
	}
	return result, nil
}

// Partials counts in shards and archive.
func (w *world) Partials(_ context.Context, _ consistency.Read, q aggregate.Query) (aggregate.Table, error) {
	b := aggregate.NewBuilder(q)
	for _, s := range w.visible() {
		if s.name() != q.Metric() {
			continue
		}
		b.MarkKnown()
		if q.Range().Contains(s.At) && q.Matchers().Match(s.series().Tags()) {
			if err := must(b.GroupOf(s.series().Tags())).Add(s.At, s.Value); err != nil {
				return aggregate.Table{}, err
			}
		}
	}
	return b.Table(), w.call("partials")
}

func (w *world) Delete(_ context.Context, req outbound.Deletion) (outbound.Deleted, error) {
	if !slices.ContainsFunc(w.local, func(s sample) bool { return s.name() == req.Metric }) {
		return outbound.Deleted{}, fault.New(fault.NotFound, "metric_not_found", "no series")
	}
	before := len(w.local)
	w.local = without(w.local, hiddenBy(req))
	return outbound.Deleted{Samples: uint64(before - len(w.local)), Counted: true}, w.call("delete done")
}

func (w *world) Retain(_ context.Context, _ shard.ID, c metric.Cutoffs) error {
	if c.Epoch > w.cutoffs.Epoch || c.Newest() > w.cutoffs.Newest() {
		w.cutoffs = c
	}
	w.local = without(w.local, expiredBy(c))
	return w.call("retain done")
}

func hiddenBy(d outbound.Deletion) archive.Hidden {
	tombstone := archive.Deletion{Metrics: d.Metrics(), Matchers: d.Matchers, Range: d.Range}
	return archive.Hidden{Tombstones: tombstone.Tombstones()}
}

func without(list []sample, h archive.Hidden) []sample {
	return slices.DeleteFunc(slices.Clone(list), func(s sample) bool { return s.hiddenBy(h) })
}

// The store.

type store struct {
	w   *world
	url string
}

func (w *world) Open(url string) (outbound.ObjectStore, error) { return store{w, url}, nil }
func (s store) URL() string                                    { return s.url }
func (s store) Init(context.Context) error                     { return s.w.call("init") }

func (s store) Create(_ context.Context, name string, write func(io.Writer) error) error {
	var data bytes.Buffer
	if err := errors.Join(s.w.call("create "+name), write(&data)); err != nil {
		return err
	}
	if s.w.objects[s.url+"/"+name] != nil {
		return fault.New(fault.Conflict, outbound.CodeObjectExists, name)
	}
	s.w.objects[s.url+"/"+name] = data.Bytes()
	return s.w.call("create " + name + " done")
}

func (s store) Open(_ context.Context, name string) (io.ReadCloser, error) {
	data := s.w.objects[s.url+"/"+name]
	if data == nil {
		return nil, fault.New(fault.NotFound, outbound.CodeObjectMissing, name)
	}
	return io.NopCloser(bytes.NewReader(data)), s.w.call("open " + name)
}

func (s store) List(_ context.Context, prefix string, visit func(outbound.ObjectInfo) error) error {
	for _, key := range s.w.names(s.url + "/" + prefix) {
		info := outbound.ObjectInfo{Name: strings.TrimPrefix(key, s.url+"/"), Bytes: int64(len(s.w.objects[key]))}
		if err := visit(info); err != nil {
			return err
		}
	}
	return s.w.call("list done")
}

func (s store) Delete(_ context.Context, name string) error {
	delete(s.w.objects, s.url+"/"+name)
	return s.w.call("remove done")
}

func (w *world) names(prefix string) (names []string) {
	for name := range w.objects {
		if strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// The files: one for each metric, which a rewritten version inherits if it is unchanged.

func checksum(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

func manifestName(v archive.Version) string {
	return fmt.Sprintf("day=%s/%s/manifest.json", v.Day, v.Attempt)
}

func (w *world) WriteDay(
	ctx context.Context, url string, d archive.Day, attempt string, source outbound.SeriesSource,
) (archive.Version, bool, error) {
	var all []sample
	for {
		series, err := source.Next(ctx)
		if errors.Is(err, io.EOF) {
			return w.writeFiles(ctx, url, archive.Version{Day: d, Attempt: attempt}, all, archive.Manifest{})
		}
		if err != nil {
			return archive.Version{}, false, err
		}
		for _, c := range series.Columns {
			for i, value := range c.Values() {
				s := sample{series.Series.Key(), metric.Timestamp(c.At(i)), value}
				if n := len(all); n > 0 && (all[n-1].Key > s.Key || all[n-1].Key == s.Key && all[n-1].At > s.At) {
					w.t.Fatalf("%v comes after %v", s, all[n-1])
				}
				all = append(all, s)
			}
		}
	}
}

func (w *world) writeFiles(
	ctx context.Context, url string, v archive.Version, all []sample, old archive.Manifest,
) (archive.Version, bool, error) {
	parts, o := map[string][]sample{}, objects{store{w, url}}
	for _, s := range all {
		parts[s.name().String()] = append(parts[s.name().String()], s)
	}
	if len(parts) == 0 {
		return archive.Version{}, false, nil
	}
	var m archive.Manifest
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		data := must(json.Marshal(parts[name]))
		object := archive.Object{Name: manifestName(v) + "-" + name, Bytes: int64(len(data)), Checksum: checksum(data)}
		i := slices.IndexFunc(old.Objects, func(o archive.Object) bool { return o.Checksum == object.Checksum })
		if i >= 0 {
			object = old.Objects[i]
		} else if err := o.create(ctx, object.Name, data); err != nil {
			return v, false, err
		}
		m.Objects = append(m.Objects, object)
		m.Metrics = append(m.Metrics, archive.MetricSummary{Name: name, Samples: int64(len(parts[name]))})
	}
	data := must(json.Marshal(m))
	v.Checksum = checksum(data)
	return v, true, o.create(ctx, manifestName(v), data)
}

func (w *world) load(url, name, sum string, into any) error {
	if data := w.objects[url+"/"+name]; checksum(data) == sum {
		return json.Unmarshal(data, into)
	}
	return fault.New(fault.Unavailable, "archive_object_damaged", name+" is damaged")
}

func (w *world) samplesOf(url string, v archive.Version) (all []sample, m archive.Manifest, err error) {
	err = w.load(url, manifestName(v), v.Checksum, &m)
	for _, o := range m.Objects {
		var part []sample
		err = errors.Join(err, w.load(url, o.Name, o.Checksum, &part))
		all = append(all, part...)
	}
	return all, m, err
}

func (w *world) Manifest(_ context.Context, url string, v archive.Version) (m archive.Manifest, err error) {
	err = errors.Join(w.call("manifest"), w.load(url, manifestName(v), v.Checksum, &m))
	return m, err
}

func (w *world) Verify(_ context.Context, url string, v archive.Version) error {
	_, _, err := w.samplesOf(url, v)
	return errors.Join(w.call("verify"), err)
}

func (w *world) VerifyObject(_ context.Context, url string, o archive.Object) error {
	return errors.Join(w.call("verify "+o.Name), w.load(url, o.Name, o.Checksum, new([]sample)))
}

func (w *world) WriteProbe(ctx context.Context, url, attempt string) (archive.Version, string, error) {
	name := fmt.Sprintf("day=%s/%s/probe", archive.DayMin, attempt)
	return archive.Version{}, name, objects{store{w, url}}.create(ctx, name, []byte("{}"))
}

// ProbeConditions finds that the store /careless ignores them.
func (w *world) ProbeConditions(_ context.Context, url string) (bool, error) {
	return url != "/careless", w.call("conditions")
}

func (w *world) ReadDay(
	_ context.Context, url string, v archive.Version, hidden archive.Hidden, visit outbound.SampleVisitor,
) error {
	all, _, err := w.samplesOf(url, v)
	for _, s := range without(all, hidden) {
		if err == nil {
			err = visit(s.series(), []int64{int64(s.At)}, []float64{s.Value})
		}
	}
	return err
}

func (w *world) Rewrite(
	ctx context.Context, url string, old archive.Version, attempt string, hidden archive.Hidden,
) (archive.Version, bool, error) {
	all, m, err := w.samplesOf(url, old)
	left := without(all, hidden)
	if err != nil || len(left) == len(all) {
		return old, true, err
	}
	return w.writeFiles(ctx, url, archive.Version{Day: old.Day, Attempt: attempt}, left, m)
}

// What queries see.

func (w *world) visible() []sample {
	w.t.Helper()
	s := w.state()
	all := slices.DeleteFunc(slices.Clone(w.local), func(l sample) bool {
		return l.At < s.Boundary().Of(l.name()).Dropped
	})
	view := s.View()
	for _, v := range view.Versions {
		found, _, err := w.samplesOf(s.URL, v)
		if err != nil {
			w.t.Fatalf("the dropped day %s is lost: %v", v.Day, err)
		}
		all = append(all, without(found, view.Hidden)...)
	}
	slices.SortFunc(all, func(a, b sample) int { return int(a.Value - b.Value) })
	return all
}

func (w *world) checkVisible() {
	w.t.Helper()
	slices.SortFunc(w.want, func(a, b sample) int { return int(a.Value - b.Value) })
	if got := w.visible(); !slices.Equal(got, w.want) {
		w.t.Fatalf("queries see %v,\nwant %v,\nin %+v", got, w.want, w.state())
	}
}
