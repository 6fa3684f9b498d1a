package samplefile

import (
	"errors"
	"io"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The names of the file formats.
const (
	FormatTable      = "csv"
	FormatJSON       = "ndjson"
	FormatInflux     = "influx"
	FormatPrometheus = "prometheus"
	FormatNative     = "native" // read by EachRecord only
	FormatParquet    = "parquet"
)

var (
	// influxLine matches the beginning of line protocol: a measurement with tags, and a field.
	influxLine = regexp.MustCompile(`^(\\.|[^\\ ="])(\\.|[^\\ "])* +(\\.|[^\\ ="])+=["\-+.0-9tTfF]`)
	// prometheusLine matches a sample of Prometheus' text format.
	prometheusLine = regexp.MustCompile(
		`^([a-zA-Z_:][\w:]*)?({.*})? +([-+]?[0-9.]\S*|[-+]?Inf|NaN)( +-?[0-9.]+)?( +#.*)?$`,
	)
)

// detectFormat returns the format of a file, based on its name and its first lines.
func detectFormat(name, head string) string {
	switch strings.ToLower(filepath.Ext(strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".zst"))) {
	case ".csv", ".tsv", ".tab":
		return FormatTable
	}
	for line := range strings.Lines(head) {
		line = strings.TrimSpace(line)
		comment, commented := strings.CutPrefix(line, "# ")
		word, _, _ := strings.Cut(comment, " ")
		switch {
		case commented && (word == "HELP" || word == "TYPE" || word == "UNIT" || word == "EOF"):
			return FormatPrometheus
		case commented && (word == "DDL" || word == "DML" || word == "CONTEXT-DATABASE:"):
			return FormatInflux
		case line == "" || line[0] == '#':
		case prometheusLine.MatchString(line):
			return FormatPrometheus
		case line[0] == '{' || line[0] == '[':
			return FormatJSON
		case influxLine.MatchString(line):
			return FormatInflux
		default:
			return FormatTable
		}
	}
	return FormatJSON // empty file
}

// lineFormat reads formats in which each line is self-contained.
type lineFormat struct {
	decode  func(line string) ([]metric.Observation, error)
	in      *lineReader
	line    int
	pending []metric.Observation
	found   Notes

	nanos    uint16 // of pending
	database string // see Sample
}

func (l *lineFormat) restart(text io.Reader) {
	l.in, l.pending, l.found = newLineReader(text), nil, Notes{}
	l.database = ""
}

func (l *lineFormat) notes() Notes { return l.found }

// Next implements reader.
func (l *lineFormat) Next() (Sample, error) {
	for len(l.pending) == 0 {
		line, err := l.in.next()
		if err != nil {
			return Sample{}, err
		}
		l.line = l.in.number
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			l.readComment(line)
			continue
		}
		if l.pending, err = l.decode(line); err != nil {
			return Sample{}, atLine(l.line, err)
		}
	}
	o := l.pending[0]
	l.pending = l.pending[1:]
	return Sample{Observation: o, Line: l.line, Nanos: l.nanos, Database: l.database}, nil
}

// readComment follows the comments with which an export of InfluxDB begins each database.
func (l *lineFormat) readComment(line string) {
	key, name, _ := strings.Cut(line, ":")
	switch name = strings.TrimSpace(name); key {
	case "# CONTEXT-DATABASE":
		l.database = name
	case "# CONTEXT-RETENTION-POLICY":
		database, _, _ := strings.Cut(l.database, "/")
		l.database = strings.TrimSuffix(database+"/"+name, "/autogen")
	}
}

// wrongLine matches a decoder's error for a single-line input.
var wrongLine = regexp.MustCompile(`^line 1: (.*?)(; nothing was stored)? \(1 of 1 lines are bad\)$`)

// atLine adds the file's line number to an error.
func atLine(line int, err error) error {
	text := err.Error()
	if fault.KindOf(err) == fault.Invalid {
		text = strings.Replace(wrongLine.ReplaceAllString(fault.From(err).Message(), "$1"), " at line 1, byte",
			" at byte", 1)
	}
	return invalid("line %d: %s", line, fault.Shorten(text))
}

// newInfluxReader reads line protocol, including the leading statements that influx_inspect writes.
func newInfluxReader(d Decoders) *lineFormat {
	l := &lineFormat{}
	l.decode = func(line string) ([]metric.Observation, error) {
		if strings.HasPrefix(line, "CREATE ") && !influxLine.MatchString(line) {
			return nil, nil
		}
		for strings.Count(line, `"`)%2 > strings.Count(line, `\"`)%2 { // a string that contains a newline
			more, err := l.in.next()
			if err != nil || len(line) > lineBytesMax {
				break
			}
			line += "\n" + more
		}
		d.lines.Reset()
		samples, skipped, err := d.lines.Decode(strings.NewReader(line), d.options)
		l.found.Strings.Add(skipped.Fields, "", l.line)
		l.nanos = d.lines.Nanos()
		return samples, err
	}
	return l
}

// newPrometheusReader reads Prometheus' text format and OpenMetrics. Their timestamps, in milliseconds and seconds
// respectively, are told apart by magnitude.
func newPrometheusReader() *lineFormat {
	l, held := &lineFormat{}, map[string]metric.Series{}
	l.decode = func(line string) (_ []metric.Observation, err error) {
		end := strings.IndexByte(line, ' ')
		if brace := strings.IndexByte(line, '{'); brace >= 0 && (end < 0 || brace < end) {
			end = closingBrace(line, brace) + 1
		}
		if end <= 0 {
			return nil, errors.New("not a sample; expected a series, a value and a time")
		}
		series, known := held[line[:end]]
		if !known {
			if series, err = parseSeries(line[:end]); err != nil {
				return nil, err
			}
			if len(held) >= seriesCachedMax {
				clear(held)
			}
			held[strings.Clone(line[:end])] = series
		}
		rest, _, _ := strings.Cut(line[end:], "#") // an exemplar
		fields := strings.Fields(rest)
		if len(fields) == 0 || len(fields) > 2 {
			return nil, errors.New("not a sample; expected a series, a value and a time")
		}
		if isGap(fields[0]) {
			l.found.Gaps.Add(1, "", l.line)
			return nil, nil
		}
		value, ok := parseNumber(fields[0], '.')
		if !ok {
			return nil, errors.New("the value is " + quote(fields[0]) + "; expected a number")
		}
		one, err := metric.NewObservation(series, value)
		if len(fields) == 2 && err == nil {
			var at metric.Timestamp
			if at, err = calendar.ParseTime("the time", fields[1], beforeAll, false); err == nil {
				one, err = metric.NewObservationAt(series, at, value)
			}
		}
		return []metric.Observation{one}, err
	}
	return l
}

// closingBrace returns the index of the brace that closes the one at index at, or -2 if there is none.
func closingBrace(line string, at int) int {
	quoted := false
	for i := at; i < len(line); i++ {
		switch c := line[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == '}' && !quoted:
			return i
		}
	}
	return -2
}
