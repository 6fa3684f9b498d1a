package datadir

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestPageRoundTrip(t *testing.T) {
	d, at := open(t, t.TempDir()), time.UnixMilli(1764239400123)
	f := func(err error, want string) {
		t.Helper()
		if got, fired := d.Page(""); err != nil || got != want || (want != "" && !fired.Equal(at)) {
			t.Errorf("%q at %v, %v; want %q", got, fired, err, want)
		}
	}
	f(d.SavePage("", "", at), "")
	f(d.SavePage("", "down", at), "down")
	f(d.SavePage("", "", at), "")
	f(d.SavePage("", "again", at), "again")
	f(os.Truncate(filepath.Join(d.Path(), pageFile), 20), "")
}
