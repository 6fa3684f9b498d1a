package hold

import "time"

// Period is a time in which something did not work. The zero value means none.
type Period struct{ From, Until time.Time }

// extend returns the period given that it did not work between last and now. A new period begins if it has worked for
// longer than pause since the end of p.
func (p Period) extend(last, now time.Time, pause time.Duration) Period {
	if last.Sub(p.Until) > pause {
		p.From = last
	}
	p.Until = now
	return p
}
