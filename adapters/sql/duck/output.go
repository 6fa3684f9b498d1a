package duck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// output writes the result of a statement.
type output struct {
	*execution
	metrics map[string][]column // the columns of those that the statement names
	origins []origin            // of the result's columns
}

// timestamps is the strftime format of times in JSON and CSV results.
const timestamps = "%Y-%m-%dT%H:%M:%S.%fZ"

// options are the COPY options for each output format.
var options = map[statement.Format]string{
	statement.JSON:    "FORMAT json, ARRAY true, TIMESTAMPFORMAT " + tree.QuoteString(timestamps),
	statement.CSV:     "FORMAT csv, HEADER true, TIMESTAMPFORMAT " + tree.QuoteString(timestamps),
	statement.Parquet: "FORMAT parquet, COMPRESSION zstd",
}

// write sends the warnings, and runs the statement.
func (o *output) write() (err error) {
	format := o.start.Format
	if format == statement.Rows || format == statement.Schema {
		return o.writeTyped(format)
	}
	var selectList string
	if format == statement.JSON || format == statement.CSV { // timestamps of the other formats have no zone
		if selectList, err = o.formatColumns(format); err != nil {
			return err
		}
	}
	if err := o.sendWarnings(); err != nil {
		return err
	}
	if format == statement.Arrow {
		return o.stmt.ClientError(o.db.stream(o.stmt.SQL(), o.db.writeArrow), "")
	}
	before, after := "COPY (", "\n)"
	if o.stmt.Root.Query().From().Kind() == tree.KindShow { // COPY accepts DESCRIBE only as a subquery
		selectList = "*"
	}
	if selectList != "" {
		before += "SELECT " + selectList + " FROM ("
		after += ")"
	}
	after += " TO " + tree.QuoteString(o.db.options.Output) + " (" + o.copyOptions(format) + ")"
	return o.stmt.ClientError(o.db.exec(before+o.stmt.SQL()+after), before)
}

// copyOptions returns the options of COPY. A Parquet result of one metric names the tags whose columns are renamed, so
// that an import can restore them. Any Parquet result says whether it has local times, which an import would shift.
func (o *output) copyOptions(format statement.Format) string {
	var metadata []string
	for _, columns := range o.metrics {
		for _, c := range columns {
			if len(o.metrics) == 1 && c.tag != "" && c.tag != c.name {
				metadata = append(
					metadata,
					tree.QuoteString(statement.RenamedTagPrefix+c.name)+": "+tree.QuoteString(c.tag),
				)
			}
		}
	}
	if tree.ItemAt(o.origins, 0).isLocal() {
		metadata = append(metadata, tree.QuoteString(statement.LocalTimesKey)+": 'true'")
	}
	if format != statement.Parquet || len(metadata) == 0 {
		return options[format]
	}
	return options[format] + ", KV_METADATA {" + strings.Join(metadata, ", ") + "}"
}

func (o *output) sendWarnings() (err error) {
	if len(o.notices.warnings) > 0 {
		_, err = o.link.do(wire.Request{Warnings: o.notices.warnings})
	}
	return err
}

// holdsLocalTimes reports whether a column of the result has local times, and warns if it also has others.
func (o *output) holdsLocalTimes(column int, kind mapping.Type) bool {
	from := tree.ItemAt(o.origins, column)
	if o.postgres != nil {
		// In UTC, clients rely on a timestamptz unless they have asked for local times.
		return isZoneless(kind) && (o.zone != tree.ZoneUTC || from.isLocal())
	}
	local := from.isLocal() && (kind == mapping.TypeTimestamp || kind == mapping.TypeTimestampTZ)
	if local && from&fromUTC != 0 {
		o.notices.warn(warningMixedTimes)
	}
	return local
}

// formatColumns returns a select list over the result that formats what COPY would write in another way, or "" if there
// is nothing. COPY has one format for all timestamps, which ends in Z.
func (o *output) formatColumns(format statement.Format) (string, error) {
	if !slices.ContainsFunc(o.origins, origin.hasLocal) {
		return "", nil
	}
	columns, err := o.resultColumns()
	if err != nil {
		return "", err
	}
	items, changed := make([]string, len(columns)), false
	for i, c := range columns {
		value := fmt.Sprint("#", i+1)
		switch {
		case o.holdsLocalTimes(i, c.kind):
			value = "strftime(" + value + ", " + tree.QuoteString(strings.TrimSuffix(timestamps, "Z")) + ")"
			changed = true
		case format == statement.JSON && tree.ItemAt(o.origins, i).hasLocal() && mayHoldTimes(c.kind):
			value = "system.to_json(" + value + ")" // which writes times without a zone
			changed = true
		}
		items[i] = value + " AS " + tree.QuoteName(c.name)
	}
	if !changed {
		return "", nil
	}
	return strings.Join(items, ", "), nil
}

// mayHoldTimes reports whether COPY applies its format of timestamps to a type, or to its parts.
func mayHoldTimes(kind mapping.Type) bool {
	switch kind {
	case mapping.TypeList, mapping.TypeArray, mapping.TypeStruct, mapping.TypeMap, mapping.TypeUnion:
		return true
	default:
		return isZoneless(kind)
	}
}
