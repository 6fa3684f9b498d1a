package main

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
)

// The series of the shape history. Their values have full precision, so that the files grow quickly.
const (
	historyHosts    = 100
	historyMetrics  = 10
	historyInterval = 15 * time.Second
	// historyStep is the time that one request covers.
	historyStep = 20 * time.Minute
	oneDay      = 24 * time.Hour
	// historyDayBytes is about what a day takes in the files.
	historyDayBytes = 8.4 * historyHosts * historyMetrics * float64(oneDay/historyInterval)
	// historySealDays is how many days fill a sealed file.
	historySealDays = 6
)

// history is some days of the same series.
type history struct {
	seed uint64
	days int
	end  time.Time
}

func historyMetric(number int) string { return fmt.Sprintf("load_%d", number) }

func historyHost(number int) string { return fmt.Sprintf("host-%03d", number) }

// samplesOfSeries returns how many samples each series has.
func (h history) samplesOfSeries() int { return h.days * int(oneDay/historyInterval) }

// requests returns a function that yields the requests, oldest first, and then one without samples.
func (h history) requests() func() scrape.Request {
	random := rand.New(rand.NewPCG(h.seed, 0))
	var request prompb.WriteRequest
	for metric := range historyMetrics {
		for host := range historyHosts {
			request.Timeseries = append(request.Timeseries, prompb.TimeSeries{
				Labels: []prompb.Label{
					{Name: "__name__", Value: historyMetric(metric)}, {Name: "host", Value: historyHost(host)},
				},
				Samples: make([]prompb.Sample, historyStep/historyInterval),
			})
		}
	}
	from := h.end.Add(-time.Duration(h.days) * oneDay)
	return func() (r scrape.Request) {
		if !from.Before(h.end) {
			return r
		}
		for _, series := range request.Timeseries {
			for i := range series.Samples {
				at := from.UnixMilli() + int64(i)*historyInterval.Milliseconds()
				series.Samples[i] = prompb.Sample{Timestamp: at, Value: random.Float64()}
			}
			r.Samples += len(series.Samples)
		}
		from = from.Add(historyStep)
		plain, _ := request.Marshal() // It fails only for a buffer that is too short.
		r.Body = string(snappy.Encode(nil, plain))
		return r
	}
}
