package pushdown

import (
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/intmath"
)

// formatUnits is tree.Units for the specifiers of strftime.
var formatUnits = map[string]int64{"S": tree.Second, "M": tree.Minute, "HIp": tree.Hour, "aAbBdGjmuUVwWyY%": tree.Day}

// datePatterns matches the formats of to_char that show only the date.
var datePatterns = regexp.MustCompile(`(?i)^([YDWQ ,./-]|MM|I[YWD]|FM|Mon(th)?|Day|"\w*")+$`)

// bucket describes the windows within which a function of time is constant.
type bucket struct {
	width  int64  // divides a day, so the windows are aligned to midnight, as all of DuckDB's buckets are
	daysIn string // a zone other than UTC, if the function is also constant within each of its days
}

// asBucket reports whether an expression is a function of time that is constant within windows, and returns these.
func (p *Partials) asBucket(n *tree.Node) (_ bucket, is bool) {
	of, width := p.bucketOf(n)
	zone, isLocal := p.constants.Zone, true
	switch name, arguments := tree.Operation(of); {
	case n.FunctionName() == "date_trunc/3":
		zone = n.Arg(2).Text()
	case len(arguments) == 2 && name == "local_time":
		of, zone = arguments[0], arguments[1].Text()
	case len(arguments) == 2 && name == tree.AtTimeZone && p.constants.Instants:
		of, zone = arguments[1], arguments[0].Text()
	default:
		isLocal = !ignoresSessionZone[tree.BaseName(n)]
	}
	if width == 0 || !p.isColumn(of, tree.ColumnTime) {
		return bucket{}, false
	}
	if zone == tree.ZoneUTC {
		return bucket{width: width}, true
	}
	offsets, known := p.constants.offsets(zone)
	if known && !slices.Contains(p.Zones, zone) {
		p.Zones = append(p.Zones, zone)
	}
	b := bucket{width: intmath.GCD(intmath.GCD(width, tree.Hour), offsets)}
	if width == tree.Day && isLocal {
		b.daysIn = zone
	}
	return b, known
}

// ignoresSessionZone has the bucket functions that count from a fixed instant, and not by the session's calendar.
var ignoresSessionZone = tree.SetOf("time_bucket date_bin floor")

// addBucket narrows the requested windows, so that they fit into one more bucket.
func (p *Partials) addBucket(b bucket) {
	if p.Request.Window == 0 {
		p.Request.DaysIn = b.daysIn
	} else if p.Request.DaysIn != b.daysIn {
		p.Request.DaysIn = ""
	}
	p.Request.Window = intmath.GCD(p.Request.Window, b.width)
}

// bucketOf returns the argument of a bucket function, and the width of the windows within which it does not change. For
// other expressions the width is 0.
func (p *Partials) bucketOf(n *tree.Node) (argument *tree.Node, width int64) {
	if n.Kind() == tree.KindCast && n.CastType().ID() == "DATE" {
		return n.Operand(), tree.Day
	}
	name, arguments := tree.BaseName(n), n.Args()
	switch {
	case n.Kind() != tree.KindFunction || !tree.IsPlainCall(n):
	case len(arguments) == 1 && name == "floor":
		return p.epochBucketOf(arguments[0])
	case len(arguments) == 1:
		return arguments[0], tree.Units[name]
	case len(arguments) == 3 && name == "date_bin":
		micros, knownStride := p.constants.interval(arguments[0])
		origin, knownOrigin := p.constants.instant(arguments[2])
		if knownStride && knownOrigin && micros > 0 && micros%tree.Second == 0 && origin.floor%tree.Second == 0 &&
			p.isColumn(arguments[1], tree.ColumnTime) {
			return arguments[1], intmath.GCD(intmath.GCD(micros, tree.Day), origin.floor%tree.Day+tree.Day)
		}
	case len(arguments) == 3 && name == "date_trunc/3":
		return arguments[1], tree.Units[arguments[0].Text()]
	case len(arguments) != 2:
	case name == "to_char" && datePatterns.MatchString(arguments[1].Text()):
		return arguments[0], tree.Day
	case name == "strftime":
		return arguments[0], FormatWidth(arguments[1].Text())
	case name == "date_trunc", name == "datetrunc", name == "date_part", name == "datepart":
		return arguments[1], tree.Units[strings.TrimSuffix(strings.ToLower(arguments[0].Text()), "s")]
	case name == "time_bucket":
		if micros, known := p.constants.interval(arguments[0]); known && micros > 0 && micros%tree.Millisecond == 0 {
			return arguments[1], intmath.GCD(micros, tree.Day)
		}
	}
	return nil, 0
}

// epochBucketOf is bucketOf for the argument of floor in floor(extract(epoch FROM time) / seconds), which Grafana
// writes. The seconds must be whole: a division by 0.1 is rounded, and may put the start of a window into the one before.
func (p *Partials) epochBucketOf(quotient *tree.Node) (argument *tree.Node, width int64) {
	isCall := func(n *tree.Node, name string, arguments int) bool {
		return tree.SameName(n.FunctionName(), name) && tree.IsPlainCall(n) && len(n.Args()) == arguments
	}
	switch epoch := quotient.Arg(0); {
	case !isCall(quotient, "/", 2) && !isCall(quotient, "//", 2):
		return nil, 0
	case isCall(epoch, "epoch", 1):
		argument = epoch.Arg(0)
	case isCall(epoch, "date_part", 2) && tree.SameName(epoch.Arg(0).Text(), "epoch"):
		argument = epoch.Arg(1)
	default:
		return nil, 0
	}
	seconds, known := p.constants.number(quotient.Arg(1))
	if !known || seconds < 1 || seconds > math.MaxInt32 || seconds != math.Trunc(seconds) {
		return nil, 0
	}
	return argument, intmath.GCD(int64(seconds)*tree.Second, tree.Day)
}

// FormatWidth returns the length of the windows within which strftime returns one string, or 0 if that is unknown.
func FormatWidth(format string) (width int64) {
	for {
		_, rest, found := strings.Cut(format, "%")
		rest = strings.TrimPrefix(rest, "-")
		if !found || rest == "" {
			return width
		}
		unit := int64(0)
		for specifiers, length := range formatUnits {
			if strings.Contains(specifiers, rest[:1]) {
				unit = length
			}
		}
		if unit == 0 {
			return 0
		}
		width, format = intmath.GCD(width, unit), rest[1:]
	}
}
