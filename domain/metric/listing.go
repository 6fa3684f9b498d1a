package metric

import (
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// ListingKind selects what a Listing lists.
type ListingKind uint8

// The listing kinds. The numbers are part of the wire format.
const (
	ListSeries    ListingKind = 1 // series, as canonical keys
	ListMetrics   ListingKind = 2 // metric names
	ListTagKeys   ListingKind = 3 // keys of tags
	ListTagValues ListingKind = 4 // values of the tag Key
	RankMetrics   ListingKind = 5 // metrics by their number of active series, as Ranked strings
	RankTags      ListingKind = 6 // tag keys by their highest cardinality in one shard, as Ranked strings
	RankTagValues ListingKind = 7 // values of the tag Key by their number of active series, as Ranked strings
)

const (
	// ListingMax bounds the items of one listing.
	ListingMax = 100_000
	// LongListingMax replaces it for callers that derive their limit from a memory budget.
	LongListingMax = 100_000_000
	// ListingDefault is the default number of items in a listing.
	ListingDefault = 1000
)

// Listing is a query for the series, metric names, tag keys or tag values among the series that have samples. It is
// restricted to the metrics that it Covers, and by Matchers, Since and Before. Build it with NewListing.
type Listing struct {
	kind     ListingKind
	metric   Metric
	names    Matchers
	matchers Matchers
	key      string
	since    Timestamp
	before   Timestamp
	limit    int
	reserved bool
	after    string
	active   bool

	needed *[2]Timestamp // see Needing; nil: all times
}

// ListingSpec holds the parameters of NewListing.
type ListingSpec struct {
	Kind     ListingKind
	Metric   Metric   // zero: of every metric whose name is not reserved, see Covers
	Names    Matchers // matchers on NameKey that select among these metrics
	Matchers Matchers
	Key      string // for ListTagValues and RankTagValues
	// Since omits series whose newest sample is older; 0 omits none.
	Since Timestamp
	// Before omits series whose oldest sample is not older; 0 omits none. Deleted or expired samples may still count.
	Before Timestamp
	Limit  int // 0: ListingDefault
	// Reserved includes metrics with reserved names, and After omits those up to this name.
	// Among the series of one Metric, After omits those up to this key.
	Reserved bool
	After    string
	// Active omits the series that have ended, so that neither their index nor the archive is read.
	Active bool
}

// NewListing checks spec.
func NewListing(spec ListingSpec) (Listing, error) {
	if spec.Kind < ListSeries || spec.Kind > RankTagValues {
		return Listing{}, fault.Field("kind", "is unknown", "a kind of listing that this release knows")
	}
	if (spec.Kind == ListTagValues || spec.Kind == RankTagValues) != (spec.Key != "") {
		return Listing{}, fault.Field("key", "does not go with the kind",
			"a tag key to list its values, and only there")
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
	if spec.Limit < 1 || spec.Limit > LongListingMax {
		return Listing{}, fault.Field("limit", "is "+strconv.Itoa(spec.Limit), "1 to "+strconv.Itoa(LongListingMax))
	}
	return Listing{
		kind: spec.Kind, metric: spec.Metric, names: spec.Names, matchers: spec.Matchers, key: spec.Key,
		since: spec.Since, before: spec.Before, limit: spec.Limit, reserved: spec.Reserved, after: spec.After,
		active: spec.Active,
	}, nil
}

// Within returns the listing restricted to a metric's series in p; the zero Metric means all metrics.
func (l Listing) Within(p Part, name Metric) (_ Listing, err error) {
	l.metric = name
	if name.IsZero() {
		if p.hidesAlerts && namesAlerts(name, l.names) {
			return Listing{}, ErrAlertsHidden
		}
		if l.names, err = l.names.And(p.names); err == nil {
			l.matchers, err = l.matchers.And(p.tags)
		}
	} else {
		l.matchers, err = p.Select(name, l.matchers)
	}
	return l, err
}

// Needing returns the listing for a caller that goes on to read only the samples from one time to another, both
// included. The result may then omit series without such samples, which spares the archive's other days. The times are
// not sent to other nodes.
func (l Listing) Needing(from, to Timestamp) Listing {
	l.needed = &[2]Timestamp{from, to}
	return l
}

// Times returns the first and the last time that pass Since and Before, and that the caller needs.
func (l Listing) Times() (from, to Timestamp) {
	from, to = TimestampMin, TimestampMax
	if l.needed != nil {
		from, to = l.needed[0], l.needed[1]
	}
	if l.since != 0 {
		from = max(from, l.since)
	}
	if l.before != 0 {
		to = min(to, l.before-1)
	}
	return from, to
}

// Kind returns what is listed.
func (l Listing) Kind() ListingKind { return l.kind }

// Metric returns the metric to list, or zero for all.
func (l Listing) Metric() Metric { return l.metric }

// reserved is the prefix and suffix of the names of internal metrics, such as ExemplarsName.
const reserved = "__"

// Covers reports whether the listing includes a metric. One with a reserved name is included only if the listing names
// it.
func (l Listing) Covers(name Metric) bool {
	if !l.metric.IsZero() {
		return name == l.metric
	}
	return (l.reserved || !isReserved(name.text)) && name.text > l.after && l.names.matchName(name)
}

// Reserved reports whether a listing of all metrics includes those with reserved names.
func (l Listing) Reserved() bool { return l.reserved }

// After returns the name up to which a listing omits metrics, or the key up to which it omits the series of one.
func (l Listing) After() string { return l.after }

// Active reports whether the listing omits ended series. Rankings always do.
func (l Listing) Active() bool { return l.active || l.IsRanking() }

// Names returns the matchers on metric names, for a listing of all metrics.
func (l Listing) Names() Matchers { return l.names }

// Matchers returns the matchers that select the series.
func (l Listing) Matchers() Matchers { return l.matchers }

// Key returns the tag key of ListTagValues or RankTagValues, else "".
func (l Listing) Key() string { return l.key }

// Since returns the time before which series must not have ended; 0 for any.
func (l Listing) Since() Timestamp { return l.since }

// Before returns the time before which series must have begun; 0 for any.
func (l Listing) Before() Timestamp { return l.before }

// MatchesSince reports whether a series whose newest sample is at newest passes the Since filter.
func (l Listing) MatchesSince(newest Timestamp) bool { return l.since == 0 || newest >= l.since }

// Limit returns the number of items requested.
func (l Listing) Limit() int { return l.limit }

// ItemsMax returns how many items a shard or a node returns at most: one more than the limit, which shows that there
// are more, and for a ranking at least RankedMax.
func (l Listing) ItemsMax() int {
	if l.IsRanking() {
		return max(RankedMax, l.limit+1)
	}
	return l.limit + 1
}

// Merge combines several results, each sorted and either complete or truncated to ItemsMax. The merged result is
// sorted, deduplicated and truncated in the same way.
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
	return all[:min(len(all), l.ItemsMax())]
}
