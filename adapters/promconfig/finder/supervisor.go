package finder

import (
	"context"
	"log/slog"

	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"
)

// Supervisor runs the discoverers of a kind that does not log its errors, and recovers from them by itself. They are
// never restarted.
type Supervisor interface {
	// UseLogger is called by each new Finder, before it creates a discoverer.
	UseLogger(logger *slog.Logger)
	// Run runs a discoverer until ctx ends. It sends an error to health when the discoverer fails, and nil when it
	// works. It may repeat either.
	Run(ctx context.Context, d discovery.Discoverer, updates chan<- []*targetgroup.Group, health chan<- error)
}

// supervisors are global, as Prometheus' registry of the kinds is.
var supervisors = map[string]Supervisor{}

// RegisterSupervisor sets the supervisor of a kind of discovery. Call it from an init function.
func RegisterSupervisor(kind string, s Supervisor) { supervisors[kind] = s }
