package cluster

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"
)

// The signals last for some days around the end of summer time in Europe.
var signalsBegin = time.Date(2025, 10, 23, 0, 0, 0, 0, time.UTC)

const signalDays = 6

var signalsEnd = signalsBegin.AddDate(0, 0, signalDays)

// stretch is the time from start to end.
type stretch struct{ start, end time.Time }

func (s stretch) secondsIn(start, end time.Time) float64 {
	seconds := func(t time.Time) float64 { return t.Sub(signalsBegin).Seconds() }
	return max(0, min(seconds(s.end), seconds(end))-max(seconds(s.start), seconds(start)))
}

// counterSignal is the requests that one replica of an app serves, whichever pod it runs in.
type counterSignal struct {
	app      string
	speed    float64       // on average, per second
	swing    float64       // the share by which the speed varies over a day
	interval time.Duration // the longest between two samples, outages aside
	blind    []stretch     // around resets and replacements, where samples miss growth
	outages  []stretch
	times    []time.Time // of the samples, ascending
}

// total returns the requests up to a time.
func (s *counterSignal) total(at time.Time) float64 {
	const turn = 2 * math.Pi / 86400
	t := at.Sub(signalsBegin).Seconds()
	return s.speed * (t + s.swing*(1-math.Cos(turn*t))/turn)
}

// newCounterSignal samples a signal in one of several ways, and appends the samples as line protocol.
func newCounterSignal(r *rand.Rand, app string, replica int, lines *[]string) *counterSignal {
	every := []time.Duration{40 * time.Second, time.Minute, 150 * time.Second, 5 * time.Minute}[r.IntN(4)]
	jitter := []time.Duration{0, every / 20}[r.IntN(2)]
	s := &counterSignal{app: app, speed: 1 + 20*r.Float64(), interval: every + 2*jitter}
	hasOutages := replica/2 == 0 // Nothing says how a speed varies during one, so it does not.
	if !hasOutages {
		s.swing = 0.1 * r.Float64()
	}
	pod, zero := 0, 0.0
	for tick := signalsBegin.Add(time.Duration(r.Int64N(int64(every)))); tick.Before(signalsEnd); tick = tick.Add(every) {
		switch r.Int64N(int64(3 * day / every)) {
		case 0:
			pod++
			fallthrough
		case 1:
			began := tick.Add(-jitter - time.Duration(r.Int64N(int64(every/2))))
			zero = s.total(began)
			s.blind = append(s.blind, stretch{began.Add(-3 * s.interval), began.Add(3 * s.interval)})
		case 2, 3:
			// Near a reset, an outage would hide it, or leave a series with one sample.
			if hasOutages && (len(s.blind) == 0 || tick.After(s.blind[len(s.blind)-1].end)) {
				outage := stretch{tick.Add(-s.interval), tick.Add(time.Duration(r.Int64N(int64(30 * time.Hour))))}
				if outage.end.After(signalsEnd) {
					outage.end = signalsEnd
				}
				tick = outage.end
				outage.end = outage.end.Add(s.interval)
				s.outages = append(s.outages, outage)
			}
		}
		at := tick.Add(time.Duration(r.Int64N(int64(2*jitter+1))) - jitter).Truncate(time.Millisecond)
		s.times = append(s.times, at)
		*lines = append(*lines, fmt.Sprintf("requests_total,app=%s,pod=%d-%d value=%v %d", app, replica, pod,
			max(0, s.total(at)-zero), at.UnixMilli()))
	}
	return s
}

// uncertainty returns the growth from start to end that samples cannot show.
func (s *counterSignal) uncertainty(start, end time.Time) float64 {
	seconds := 0.0
	for _, b := range s.blind {
		seconds += b.secondsIn(start, end)
	}
	// The speed changes between samples.
	drift := s.swing * 2 * math.Pi * 3 * s.interval.Seconds() / 86400
	return s.speed * (seconds*(1+s.swing) + (drift+1e-4)*end.Sub(start).Seconds())
}

// deviceSignal is the power of an appliance, whose meter reports when it changes.
type deviceSignal struct {
	app    string
	levels []powerLevel
}

type powerLevel struct {
	stretch
	watts float64
}

// newDeviceSignal switches an appliance on and off at random, and appends its samples as line protocol. Some stay as
// they are for days, and now and then a meter is replaced while its appliance is off.
func newDeviceSignal(r *rand.Rand, app string, number int, lines *[]string) *deviceSignal {
	d, meter := &deviceSignal{app: app}, 0
	report := func(at time.Time, watts float64) {
		*lines = append(*lines, fmt.Sprintf("power,app=%s,meter=%d-%d value=%v %d", app, number, meter, watts,
			at.UnixMilli()))
	}
	longest := []time.Duration{20 * time.Minute, 5 * time.Hour, 5 * day}[number%3]
	at := signalsBegin
	for at.Before(signalsEnd) {
		level := powerLevel{watts: []float64{0, 0, 5, 89, 2200, 3000}[r.IntN(6)]}
		level.stretch = stretch{at, at.Add(time.Second + time.Duration(r.Int64N(int64(longest))).Truncate(time.Second))}
		if level.end.After(signalsEnd) {
			level.end = signalsEnd
		}
		report(at, level.watts)
		if level.watts == 0 && r.IntN(5) == 0 {
			meter++
		}
		d.levels, at = append(d.levels, level), level.end
	}
	report(at, 0)
	return d
}

// above returns the energy and the seconds from start to end in which the power exceeds a threshold.
func (d *deviceSignal) above(threshold float64, start, end time.Time) (energy, seconds float64) {
	for _, level := range d.levels {
		if level.watts > threshold {
			overlap := level.secondsIn(start, end)
			energy, seconds = energy+level.watts*overlap, seconds+overlap
		}
	}
	return energy, seconds
}
