package month

import (
	"math"
	"math/rand/v2"
)

// kind is how the values of a series change.
type kind int

const (
	counter   kind = iota // rises by up to pace, less at night, and resets at a restart
	bucket                // counts a share of what a counter does, a smaller one under load
	gauge                 // walks by up to pace
	up                    // is 0 at a restart, else 1
	startTime             // is the time of the last restart
)

const (
	scrapesPerDay = int(day / scrapeInterval)
	// perPage is the divisor that turns pages of memory into bytes.
	perPage = 1.0 / 4096
)

// values generates the values of a series in order.
type values struct {
	kind     kind
	pace     float64
	level    float64 // a whole number; the value is level / divisor
	divisor  float64
	share    float64 // of a bucket
	lifetime int     // scrapes from one restart to the next; 0: there is none

	random rand.PCG
	scrape int
	age    int // scrapes since the last restart
}

func (v *values) next() float64 {
	v.scrape++
	v.age++
	restarted := v.age == v.lifetime
	if restarted {
		v.age = 0
	}
	bits := v.random.Uint64()
	size, rounding := float64(bits>>32)/(1<<32), float64(uint32(bits))/(1<<32)
	switch v.kind {
	case counter, bucket:
		if restarted {
			v.level = 0
		}
		load := math.Abs(float64(v.scrape%scrapesPerDay)/float64(scrapesPerDay/2) - 1) // from 0 to 1 and back each day
		rise := v.pace * (0.4 + 0.6*load) * (0.7 + 0.3*size)
		if v.kind == bucket {
			rise *= 1 - (1-v.share)*(1+0.2*load)
		}
		v.level += math.Floor(rise + rounding)
	case gauge:
		v.level = math.Abs(v.level + math.Round(v.pace*(2*size-1)))
	case up:
		if restarted {
			return 0
		}
	case startTime:
		if restarted {
			v.level += float64(v.lifetime) * scrapeInterval.Seconds()
		}
	}
	return v.level / v.divisor
}
