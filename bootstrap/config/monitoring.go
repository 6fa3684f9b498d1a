package config

import (
	"runtime/debug"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi"
)

// alertTextsDivisor is the fraction of the memory that long labels and annotations of alerts may take.
const alertTextsDivisor = 32

// MonitoringMemory is the memory budget of scraping and alerting, in bytes.
type MonitoringMemory struct {
	Bodies     int64 // of scrapes, while they are read; not shared with writes, which a target must not crowd out
	Series     int64 // see scrape.Config.SeriesBytesMax
	Refs       int64 // see appender.NewAppendable
	AlertTexts int   // see ruleengine.Config.TextBytesMax
}

// NewMonitoringMemory divides the memory of the machine. Series are also bounded by Go's soft memory limit.
func NewMonitoringMemory() MonitoringMemory {
	machine := MemoryBytes()
	series := min(machine, debug.SetMemoryLimit(-1))
	return MonitoringMemory{
		Bodies: min(machine/4, httpapi.BodyBytesInFlightMaxDefault), Series: series, Refs: series / 3,
		AlertTexts: int(machine / alertTextsDivisor),
	}
}
