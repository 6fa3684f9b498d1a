package memtable

import "testing"

// TestExtentOfStraySamples checks that outlying samples barely change the estimated density of the others.
func TestExtentOfStraySamples(t *testing.T) {
	const begin, second = 20_000 * dayMicros, int64(1_000_000)
	strays := []int64{begin + 700*dayMicros, begin - 700*dayMicros}
	for _, c := range []struct {
		name             string
		step             int64 // between samples
		samples          int
		strays           []int64
		days             int
		minutes, greater int64 // at least, and by how much it may be more
	}{
		{"ten minutes", second, 600, nil, 1, 10, 0},
		{"ten minutes and strays", second, 600, strays, 3, 10, 16},
		{"two days", 10 * second, 2 * 8640, nil, 2, 2 * 24 * 60, 0},
		{"a month by the hour", 3600 * second, 30 * 24, nil, 30, 5*(30*24-1) + 1, 0},
	} {
		g := newGeneration(1)
		column := g.columns.At(g.slot(0))
		for i := range c.samples {
			column.append(Point{At: begin + int64(i)*c.step})
		}
		for _, at := range c.strays {
			column.append(Point{At: at})
		}
		e := ExtentOf([]*Generation{g})
		if e.Days != c.days || e.SeriesMinutes < c.minutes || e.SeriesMinutes > c.minutes+c.greater {
			t.Errorf("%s: %d days and %d minutes, want %d and %d, at most %d more",
				c.name, e.Days, e.SeriesMinutes, c.days, c.minutes, c.greater)
		}
	}
}
