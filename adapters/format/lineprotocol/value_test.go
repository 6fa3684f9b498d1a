package lineprotocol

import (
	"fmt"
	"strings"
	"testing"
)

func TestQuotedNumbers(t *testing.T) {
	d := newDecoder(t)
	f := func(fields, want string, wantSkipped int) {
		t.Helper()
		for range 2 { // the second time from the cache
			d.Reset()
			batch, skipped, err := d.Decode(strings.NewReader("m "+fields), Options{})
			var got []string
			for _, o := range batch {
				got = append(got, fmt.Sprint(o.Series().Key(), "=", o.At(0).Value()))
			}
			if err != nil || strings.Join(got, " ") != want || skipped.Fields != wantSkipped {
				t.Errorf("%s: %v, %d skipped, %v; want %q and %d", fields, got, skipped.Fields, err, want, wantSkipped)
			}
		}
	}
	f(`value="21.5"`, "m=21.5", 0)
	f(`celsius="-3" 1760000000000000000`, "m_celsius=-3", 0)
	f(`version="1.2",value="1e3",serial="4711"`, "m=1000", 2)
	f(`up=1,version="1.2"`, "m_up=1", 1)
	f(`note="a",version="1.2"`, "", 2)
	for _, text := range []string{"", "on", "1.2.3", "007", "21,5", "NaN", "1e999", "3i", "true"} {
		f(`value="`+text+`"`, "", 1)
	}
}
