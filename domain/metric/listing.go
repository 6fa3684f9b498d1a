package metric

import (
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// ListingKind says what a Listing lists.
type ListingKind uint8

// What can be listed. The numbers travel between nodes.
const (
	ListSeries    ListingKind = 1 // series, as canonical keys
	ListMetrics   ListingKind = 2 // metric names
	ListTagKeys   ListingKind = 3 // keys of tags
	ListTagValues ListingKind = 4 // values of the tag Key
	RankMetrics   ListingKind = 5 // metrics by their number of series, as Ranked texts
	RankTags      ListingKind = 6 // tag keys by the most values that they have in one shard, as Ranked texts
)

const (
	// ListingMax bounds the items of one listing.
	ListingMax = 100_000
	// ListingDefault is how many items a listing has when nothing is said.
	ListingDefault = 1000
)

// Listing asks which series, names, tag keys or tag values there are among the series that have
// samples, of the metrics that it Covers and by Matchers, Since and Before. Build it with NewListing.
type Listing struct {
	kind     ListingKind
	metric   Metric
	names    Matchers
	matchers Matchers
	key      string
	since    Timestamp
	before   Timestamp
	limit    int
}

// ListingSpec are the parts of a Listing by name.
type ListingSpec struct {
	Kind     ListingKind
	Metric   Metric   // zero: of every metric whose name is not reserved, see Covers
	Names    Matchers // with NameKey: which of these metrics
	Matchers Matchers
	Key      string // for ListTagValues
	// Since leaves out series whose newest sample is older; 0: none.
	Since Timestamp
	// Before leaves out series whose oldest sample is not older; 0: none. Samples that were deleted or have expired may
	// still count, and nodes of release 078e8c6 ignore it.
	Before Timestamp
	Limit  int // 0: ListingDefault
}

// NewListing checks spec.
func NewListing(spec ListingSpec) (Listing, error) {
	if spec.Kind < ListSeries || spec.Kind > RankTags {
		return Listing{}, fault.Field("kind", "is unknown", "a kind of listing that this release knows")
	}
	if (spec.Kind == ListTagValues) != (spec.Key != "") {
		return Listing{}, fault.Field("key", "does not go with the kind", "a tag key to list its values, and only there")
	}
	if spec.Key != "" {
		if err := checkName("key", spec.Key); err != nil {
			return Listing{}, err
		}
	}
	if _, err := NewTimestamp(int64(spec.Since)); err != nil {
		return Listing{}, err
	}
	if _, err := NewTimestamp(int64(spec.Before)); err != nil {
		return Listing{}, err
	}
	if spec.Limit == 0 {
		spec.Limit = ListingDefault
	}
	if spec.Limit < 1 || spec.Limit > ListingMax {
		return Listing{}, fault.Field("limit", "is "+strconv.Itoa(spec.Limit), "1 to "+strconv.Itoa(ListingMax))
	}
	return Listing{
		kind: spec.Kind, metric: spec.Metric, names: spec.Names, matchers: spec.Matchers, key: spec.Key,
		since: spec.Since, before: spec.Before, limit: spec.Limit,
	}, nil
}

// Within returns the listing of a metric's series that are in p; the zero Metric stands for all metrics.
func (l Listing) Within(p Part, name Metric) (_ Listing, err error) {
	if l.metric = name; name.IsZero() {
		if l.names, err = l.names.and(p.names); err == nil {
			l.matchers, err = l.matchers.and(p.tags)
		}
	} else {
		l.matchers, err = p.Select(name, l.matchers)
	}
	return l, err
}

// Kind returns what is listed.
func (l Listing) Kind() ListingKind { return l.kind }

// Metric returns the metric asked about; zero for all.
func (l Listing) Metric() Metric { return l.metric }

// reserved begins and ends the names of metrics that hold what belongs to others, such as ExemplarsName.
const reserved = "__"

// Covers reports whether the listing is about a metric. It is about those with reserved names only if it names them.
func (l Listing) Covers(name Metric) bool {
	if !l.metric.IsZero() {
		return name == l.metric
	}
	return !isReserved(name.text) && l.names.matchName(name)
}

// Names returns the conditions on the names of metrics, if the listing is about all.
func (l Listing) Names() Matchers { return l.names }

// Matchers returns which series are looked at.
func (l Listing) Matchers() Matchers { return l.matchers }

// Key returns the tag key of ListTagValues, else "".
func (l Listing) Key() string { return l.key }

// Since returns the time before which series must not have ended; 0 for any.
func (l Listing) Since() Timestamp { return l.since }

// Before returns the time before which series must have begun; 0 for any.
func (l Listing) Before() Timestamp { return l.before }

// Holds reports whether series whose newest sample is at newest are looked at.
func (l Listing) Holds(newest Timestamp) bool { return l.since == 0 || newest >= l.since }

// Limit returns how many items are asked for.
func (l Listing) Limit() int { return l.limit }

// Merge makes one answer of several, each ascending and complete or cut after Limit+1 items: ascending, each
// item once, and cut in the same way.
func (l Listing) Merge(parts [][]string) []string {
	if l.IsRanking() {
		return l.rank(parts)
	}
	if len(parts) == 1 {
		return parts[0]
	}
	all := slices.Concat(parts...)
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), l.limit+1)]
}
