package samplefile

import (
	"errors"
	"io"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Names of forms.
const (
	FormTable      = "csv"
	FormJSON       = "ndjson"
	FormInflux     = "influx"
	FormPrometheus = "prometheus"
)

// Decoder reads the samples of a line, or of an object, as the server does. left is how many texts it left out.
type Decoder func(text []byte) (samples []metric.Observation, left int, err error)

var (
	// influxLine matches the beginning of line protocol: a measurement with tags, and a field.
	influxLine = regexp.MustCompile(`^(\\.|[^\\ ="])(\\.|[^\\ "])* +(\\.|[^\\ ="])+=["\-+.0-9tTfF]`)
	// prometheusLine matches a sample of Prometheus' text format.
	prometheusLine = regexp.MustCompile(`^([a-zA-Z_:][\w:]*)?({.*})? +([-+]?[0-9.]\S*|[-+]?Inf|NaN)( +-?[0-9.]+)?( +#.*)?$`)
)

// formOf returns the form of a file by its name and its beginning.
func formOf(name, head string) string {
	switch strings.ToLower(filepath.Ext(strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".zst"))) {
	case ".csv", ".tsv", ".tab":
		return FormTable
	}
	for line := range strings.Lines(head) {
		line = strings.TrimSpace(line)
		comment, commented := strings.CutPrefix(line, "# ")
		word, _, _ := strings.Cut(comment, " ")
		switch {
		case commented && (word == "HELP" || word == "TYPE" || word == "UNIT" || word == "EOF"):
			return FormPrometheus
		case commented && (word == "DDL" || word == "DML" || word == "CONTEXT-DATABASE:"):
			return FormInflux
		case line == "" || line[0] == '#':
		case prometheusLine.MatchString(line):
			return FormPrometheus
		case line[0] == '{' || line[0] == '[':
			return FormJSON
		case influxLine.MatchString(line):
			return FormInflux
		default:
			return FormTable
		}
	}
	return FormJSON // it is empty
}

// lineForm reads forms in which each line has samples of its own.
type lineForm struct {
	decode  func(line string) ([]metric.Observation, error)
	in      *lines
	line    int
	pending []metric.Observation
	found   Notes
}

func (l *lineForm) restart(text io.Reader) { l.in, l.pending, l.found = newLines(text), nil, Notes{} }
func (l *lineForm) notes() Notes           { return l.found }

// Next implements reader.
func (l *lineForm) Next() (Sample, error) {
	for len(l.pending) == 0 {
		line, err := l.in.next()
		if err != nil {
			return Sample{}, err
		}
		l.line = l.in.number
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if l.pending, err = l.decode(line); err != nil {
			return Sample{}, atLine(l.line, err)
		}
	}
	o := l.pending[0]
	l.pending = l.pending[1:]
	return Sample{Observation: o, Line: l.line}, nil
}

// wrongLine matches how decoders say that the only line of a text is wrong.
var wrongLine = regexp.MustCompile(`^line 1: (.*?)(; nothing was stored)? \(1 of 1 lines are bad\)$`)

// atLine adds to an error the line of the file on which it is.
func atLine(line int, err error) error {
	text := err.Error()
	if fault.KindOf(err) == fault.Invalid {
		text = strings.Replace(wrongLine.ReplaceAllString(fault.From(err).Message(), "$1"), " at line 1, byte", " at byte", 1)
	}
	return invalid("line %d: %s", line, text)
}

// influxForm reads line protocol, also with the statements before it that influx_inspect writes.
func influxForm(decode Decoder) *lineForm {
	l := &lineForm{}
	l.decode = func(line string) ([]metric.Observation, error) {
		if strings.HasPrefix(line, "CREATE ") && !influxLine.MatchString(line) {
			return nil, nil
		}
		for strings.Count(line, `"`)%2 > strings.Count(line, `\"`)%2 { // a text with a line end
			more, err := l.in.next()
			if err != nil || len(line) > lineBytesMax {
				break
			}
			line += "\n" + more
		}
		samples, left, err := decode([]byte(line))
		l.found.Texts += left
		return samples, err
	}
	return l
}

// prometheusForm reads Prometheus' text format and OpenMetrics. Their times are in milliseconds and in seconds, which differ in
// size.
func prometheusForm() *lineForm {
	l, held := &lineForm{}, map[string]metric.Series{}
	l.decode = func(line string) (_ []metric.Observation, err error) {
		end := strings.IndexByte(line, ' ')
		if brace := strings.IndexByte(line, '{'); brace >= 0 && (end < 0 || brace < end) {
			end = closing(line, brace) + 1
		}
		if end <= 0 {
			return nil, errors.New("it is no sample; expected a series, a value and a time")
		}
		series, known := held[line[:end]]
		if !known {
			if series, err = parseSeries(line[:end]); err != nil {
				return nil, err
			}
			if len(held) >= seriesHeldMax {
				clear(held)
			}
			held[strings.Clone(line[:end])] = series
		}
		rest, _, _ := strings.Cut(line[end:], "#") // an exemplar
		fields := strings.Fields(rest)
		if len(fields) == 0 || len(fields) > 2 {
			return nil, errors.New("it is no sample; expected a series, a value and a time")
		}
		if isGap(fields[0]) {
			l.found.Gaps++
			return nil, nil
		}
		value, ok := readNumber(fields[0], '.')
		if !ok {
			return nil, errors.New("the value is " + quote(fields[0]) + "; expected a number")
		}
		one, err := metric.NewObservation(series, value)
		if len(fields) == 2 && err == nil {
			var at metric.Timestamp
			if at, err = aggregate.ParseMoment("the time", fields[1], beforeAll, false); err == nil {
				one, err = metric.NewObservationAt(series, at, value)
			}
		}
		return []metric.Observation{one}, err
	}
	return l
}

// closing returns where the brace at an index is closed, -2 if nowhere.
func closing(line string, at int) int {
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
