// Package metric defines metrics: names, tags, series, timestamps and samples.
//
// New, NewTags and NewSeries build a series, and NewSample or NewObservation one of its values. Constructors validate
// their arguments, so every value is valid. Values are immutable and may be used concurrently.
//
// Limits are in limits.go, series selection in matcher.go and listing.go, and retention policies in retention.go.
package metric

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Metric is what samples measure, identified by its name: 1 to NameBytesMax bytes of UTF-8 without control characters.
// The zero Metric is not valid and is never returned by New.
type Metric struct{ text string }

// New checks text and returns the metric of that name, or a fault.Invalid that names the field metric_name.
func New(text string) (Metric, error) {
	if err := checkName("metric_name", text); err != nil {
		return Metric{}, err
	}
	return Metric{text: text}, nil
}

// String returns the metric's name.
func (n Metric) String() string { return n.text }

// Clone returns a copy of the name in its own memory, for callers that keep it longer than the buffer it was sliced
// from.
func (n Metric) Clone() Metric { return Metric{text: strings.Clone(n.text)} }

// IsZero reports whether n was never built.
func (n Metric) IsZero() bool { return n.text == "" }

// checkName checks a metric name or a tag key. It returns nil or a fault.Invalid about the field;
// it allocates only then.
func checkName(field, text string) error {
	var problem string
	switch {
	case text == "":
		problem = "is empty"
	case len(text) > NameBytesMax:
		problem = "is " + strconv.Itoa(len(text)) + " bytes long"
	case !isPlain(text):
		problem = "holds control characters or invalid UTF-8"
	default:
		return nil
	}
	return fault.Field(field, problem, "1 to "+strconv.Itoa(NameBytesMax)+" bytes of UTF-8 without control characters")
}

// checkValue is checkName for the value of a tag, which may hold control characters.
func checkValue(prefix, name, value string) error {
	var problem string
	switch {
	case value == "":
		problem = "is empty"
	case len(value) > SeriesKeyBytesMax:
		problem = "is " + strconv.Itoa(len(value)) + " bytes long"
	case !utf8.ValidString(value):
		problem = "holds invalid UTF-8"
	default:
		return nil
	}
	return fault.Field(prefix+name, problem, "1 to "+strconv.Itoa(SeriesKeyBytesMax)+" bytes of UTF-8")
}

// isPlain reports whether text is valid UTF-8 without control characters (Unicode category Cc).
func isPlain(text string) bool {
	for i := range len(text) {
		if c := text[i]; c < 0x20 || c >= 0x7f {
			return isPlainUnicode(text)
		}
	}
	return true
}

func isPlainUnicode(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl)
}
