package arch

import (
	"path"
	"regexp"
	"slices"
	"testing"
)

// usesMarks matches the functions that read or write the marks of payloads and IDs, and their bits.
var usesMarks = regexp.MustCompile(`\b(IsPayload|PayloadLen|AppendPayload(Part)?|DeltaIDOf|IsPendingDelta|` +
	`(Stored|Pending)Value|payload(First|More|Mask)|deltaID(Tag|Pending))\b|(?i:0xFFF[CDE])( ?<<|_?0000)`)

// TestMarksAreConfined keeps the way in which records are stored from spreading: other code uses rawdata.Records.
func TestMarksAreConfined(t *testing.T) {
	want := []string{
		"adapters/storage/chunk/records.go",
		"domain/metric/payload.go",
		"domain/query/rawdata/records.go",
		"domain/query/rawdata/recordwriter.go",
	}
	var got []string
	for _, p := range listPackages(t) {
		for _, name := range slices.DeleteFunc(slices.Concat(p.GoFiles, p.CgoFiles, p.IgnoredGoFiles), isTestFile) {
			if file := path.Join(p.rel(), name); !under(file, "tests") && usesMarks.MatchString(read(t, file)) {
				got = append(got, file)
			}
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("the marks are known to %q, want only %q", got, want)
	}
}
