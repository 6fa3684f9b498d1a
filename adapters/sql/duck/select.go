package duck

import (
	"slices"
	"strings"
	"unicode"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// selection determines an upper bound on the samples that a statement needs. DuckDB applies all conditions itself, so
// it suffices that no sample is missing. Only the conditions that a SELECT puts on tables in its own FROM clause
// are used.
type selection struct {
	constants *constants
	columns   map[string][]column     // of each table
	selects   map[string]*wire.Select // of each table, once it was seen
}

// selects returns what to read of each of the tables.
func selects(parsed node, columns map[string][]column, c *constants) map[string]*wire.Select {
	s := &selection{constants: c, columns: columns, selects: map[string]*wire.Select{}}
	s.visit(parsed)
	return s.selects
}

// reference is a table in a FROM clause.
type reference struct {
	table       node
	name, alias string
	filtered    bool // a row that the WHERE clause rejects affects nothing else
	read        wire.Select
}

// visit examines a subtree of a statement.
func (s *selection) visit(n node) {
	switch n.text("type") {
	case typeSelect:
		references := s.from(n.child("from_table"), n["sample"] == nil) // USING SAMPLE precedes WHERE
		s.where(n.child("where_clause"), references)
		for _, r := range references {
			s.add(r.read)
		}
	case typeTable:
		if _, seen := n["seen"]; !seen {
			s.add(everything(n.text("table_name")))
		}
	}
	n.each(s.visit)
}

func everything(name string) wire.Select {
	return wire.Select{Metric: name, From: int64(metric.TimestampMin), To: int64(metric.TimestampMax)}
}

// add extends the selection to cover the samples of read.
func (s *selection) add(read wire.Select) {
	known, seen := s.selects[read.Metric]
	if !seen {
		s.selects[read.Metric] = &read
		return
	}
	known.From, known.To = min(known.From, read.From), max(known.To, read.To)
	if !slices.EqualFunc(known.Tags, read.Tags, func(a, b wire.Match) bool {
		return a.Key == b.Key && slices.Equal(a.Values, b.Values)
	}) {
		known.Tags = nil
	}
}

// from returns the tables that a FROM clause names directly, and marks them as seen.
func (s *selection) from(n node, filtered bool) []*reference {
	switch n.text("type") {
	case typeTable:
		n["seen"] = true
		name := n.text("table_name")
		r := &reference{table: n, name: name, alias: n.text("alias"), read: everything(name)}
		if r.alias == "" {
			r.alias = name
		}
		r.filtered = filtered && len(n.list("column_name_alias")) == 0 && n["sample"] == nil
		return []*reference{r}
	case "JOIN":
		left, right := filtered, filtered
		switch n.text("ref_type") {
		case "REGULAR", "NATURAL", "CROSS":
			right = right && slices.Contains([]string{"INNER", "LEFT", "RIGHT", "OUTER"}, n.text("join_type"))
		case "ASOF": // the nearest row may be one that the WHERE clause rejects
			right = false
		default:
			left, right = false, false
		}
		if n["sample"] != nil {
			left, right = false, false
		}
		onLeft, onRight := s.from(n.child("left"), left), s.from(n.child("right"), right)
		all := slices.Concat(onLeft, onRight)
		if n.text("ref_type") == "REGULAR" {
			droppedUnlessMatched := map[string][]*reference{"INNER": all, "LEFT": onRight, "RIGHT": onLeft}
			s.where(n.child("condition"), droppedUnlessMatched[n.text("join_type")])
		}
		return all
	}
	return nil
}

// where applies the conditions that must all hold.
func (s *selection) where(n node, references []*reference) {
	switch n.text("type") {
	case "CONJUNCTION_AND":
		for _, one := range n.list("children") {
			condition, _ := one.(map[string]any)
			s.where(condition, references)
		}
	case "COMPARE_BETWEEN":
		s.compare("COMPARE_GREATERTHANOREQUALTO", n.child("input"), references, n.child("lower"))
		s.compare("COMPARE_LESSTHANOREQUALTO", n.child("input"), references, n.child("upper"))
	case "COMPARE_IN":
		values := nodes(n.list("children"))
		if len(values) > 1 {
			s.compare("COMPARE_EQUAL", values[0], references, values[1:]...)
		}
	default:
		left, right := n.child("left"), n.child("right")
		if left.text("type") != typeColumn {
			left, right = right, left
			s.compare(mirrored[n.text("type")], left, references, right)
			return
		}
		s.compare(n.text("type"), left, references, right)
	}
}

func nodes(list []any) (nodes []node) {
	for _, one := range list {
		n, _ := one.(map[string]any)
		nodes = append(nodes, n)
	}
	return nodes
}

const (
	typeColumn = "COLUMN_REF"
	typeSelect = "SELECT_NODE"
)

// mirrored are the comparisons with their sides exchanged.
var mirrored = map[string]string{
	"COMPARE_EQUAL":                "COMPARE_EQUAL",
	"COMPARE_LESSTHAN":             "COMPARE_GREATERTHAN",
	"COMPARE_LESSTHANOREQUALTO":    "COMPARE_GREATERTHANOREQUALTO",
	"COMPARE_GREATERTHAN":          "COMPARE_LESSTHAN",
	"COMPARE_GREATERTHANOREQUALTO": "COMPARE_LESSTHANOREQUALTO",
}

// compare applies a comparison of a column with one of several values to the tables that have the column. If several
// have it, a join has made them equal; otherwise DuckDB rejects the name as ambiguous.
func (s *selection) compare(comparison string, left node, references []*reference, values ...node) {
	if _, known := mirrored[comparison]; !known || left.text("type") != typeColumn {
		return
	}
	for _, r := range references {
		path := columnPath(left, r.table)
		if len(path) == 0 || len(path) > 2 {
			continue
		}
		name, _ := path[len(path)-1].(string)
		if len(path) == 2 {
			if alias, _ := path[0].(string); !strings.EqualFold(alias, r.alias) {
				continue
			}
		}
		at := slices.IndexFunc(s.columns[r.name], func(c column) bool { return strings.EqualFold(c.name, name) })
		if at < 0 || !r.filtered {
			continue
		}
		switch c := s.columns[r.name][at]; {
		case c.name == columnTime && len(values) == 1:
			if instant, known := s.constants.instant(values[0]); known {
				limitTime(&r.read, comparison, instant)
			}
		case c.tag != "" && comparison == "COMPARE_EQUAL":
			matchTag(&r.read, c.tag, values)
		}
	}
}

// limitTime applies a comparison of the time column.
func limitTime(read *wire.Select, comparison string, with instant) {
	switch comparison {
	case "COMPARE_GREATERTHAN":
		read.From = max(read.From, with.floor+1)
	case "COMPARE_GREATERTHANOREQUALTO":
		read.From = max(read.From, with.ceiling)
	case "COMPARE_LESSTHAN":
		read.To = min(read.To, with.ceiling-1)
	case "COMPARE_LESSTHANOREQUALTO":
		read.To = min(read.To, with.floor)
	default:
		read.From, read.To = max(read.From, with.ceiling), min(read.To, with.floor)
	}
}

// These bound the values that other nodes match a tag against. Nodes of earlier releases reject more values, longer
// ones and control characters, so only DuckDB applies such a condition.
const (
	matchedValuesMax = 1000
	matchedBytesMax  = 8 << 10
)

// matchTag applies the condition that a tag has one of values.
func matchTag(read *wire.Select, key string, values []node) {
	match := wire.Match{Key: key}
	for _, value := range values {
		constant := value.child("value")
		text, is := constant["value"].(string)
		if value.text("class") != "CONSTANT" || !is || constant.child("type").text("id") != "VARCHAR" {
			return
		}
		if len(text) > matchedBytesMax || strings.ContainsFunc(text, unicode.IsControl) {
			return
		}
		if text != "" { // no tag is empty
			match.Values = append(match.Values, text)
		}
	}
	if len(match.Values) == 0 {
		read.From, read.To = int64(metric.TimestampMax), int64(metric.TimestampMin)
		return
	}
	if len(match.Values) <= matchedValuesMax && len(read.Tags) < metric.MatchersMax-metric.PartMatchersMax &&
		!slices.ContainsFunc(read.Tags, func(m wire.Match) bool { return m.Key == key }) {
		read.Tags = append(read.Tags, match)
	}
}
