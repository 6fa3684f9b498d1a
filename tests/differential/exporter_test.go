package differential

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// slowResponse lies between shortTimeout and the shortest interval.
const slowResponse = 600 * time.Millisecond

// behavior is how an exporter responds.
type behavior struct {
	mode  string // one of modes
	items uint   // has a bit for each of the series that come and go
}

var modes = []string{"sound", "sound", "slow", "slow", "erratic", "erratic", "hanging", "failing", "garbled", "empty"}

// exporters serves each exporter under its name as the path.
type exporters struct {
	began     time.Time
	behaviors sync.Map // by name
}

func (e *exporters) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/")
	stored, _ := e.behaviors.Load(name)
	b, _ := stored.(behavior)
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	switch b.mode {
	case "slow":
		_ = fleet.Pause(r.Context(), slowResponse)
	case "erratic": // Half of the responses take most of the timeout.
		seconds, _ := strconv.ParseFloat(r.Header.Get("X-Prometheus-Scrape-Timeout-Seconds"), 64)
		_ = fleet.Pause(r.Context(), time.Duration(rand.IntN(2)*int(850*seconds))*time.Millisecond)
	case "hanging":
		<-r.Context().Done()
		return
	case "failing":
		w.WriteHeader(http.StatusInternalServerError)
		return
	case "empty":
		return
	}
	_, _ = fmt.Fprintf(w, "sessions 10\nwork_total %08d\n", time.Since(e.began).Milliseconds())
	_, _ = fmt.Fprintln(w, `pushed{instance="batch"} 1`)
	for i := range 4 {
		if b.items&(1<<i) != 0 {
			_, _ = fmt.Fprintf(w, "item{id=\"%d\"} %d\n", i, i)
		}
	}
	if b.mode == "garbled" {
		_, _ = fmt.Fprintln(w, "item{ 1")
	}
}
