package plugins

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/features"
	"k8s.io/client-go/tools/metrics"
	"k8s.io/klog/v2"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig/finder"
)

func init() {
	s := &kubernetesSupervisor{}
	features.ReplaceFeatureGates(listThenWatch{features.FeatureGates()})
	metrics.Register(metrics.RegisterOpts{RequestResult: s})
	runtime.ErrorHandlers = append(runtime.ErrorHandlers, s.handleError)
	finder.RegisterSupervisor("kubernetes", s)
}

// listThenWatch has informers list their objects before they watch them, instead of streaming the list. An accepted
// watch then proves that an informer is in sync, whereas a streamed list that stalls looks like an idle watch.
type listThenWatch struct{ features.Gates }

// Enabled implements features.Gates.
func (g listThenWatch) Enabled(f features.Feature) bool {
	return f != features.WatchListClient && g.Gates.Enabled(f)
}

// kubernetesSupervisor tells whether Kubernetes discoverers work.
//
// Their informers retry by themselves and report nothing to the discoverer: errors go to client-go's global handlers,
// and a refused connection only to its request metrics. Both hooks get the informer's context. It has no values, but
// its Done channel is that of the context that the discoverer runs with, which identifies the discoverer.
type kubernetesSupervisor struct {
	useLogger sync.Once
	running   sync.Map // a chan outcome for each discoverer, by its Done channel
}

// UseLogger implements finder.Supervisor. client-go has one logger for the process.
func (s *kubernetesSupervisor) UseLogger(logger *slog.Logger) {
	s.useLogger.Do(func() { klog.SetSlogLogger(logger.With("discovery", "kubernetes")) })
}

// Run implements finder.Supervisor.
func (s *kubernetesSupervisor) Run(
	ctx context.Context, d discovery.Discoverer, updates chan<- []*targetgroup.Group, health chan<- error,
) {
	ctx, cancel := context.WithCancel(ctx) // for a Done channel of its own
	defer cancel()
	outcomes := make(chan outcome)
	s.running.Store(ctx.Done(), outcomes)
	defer s.running.Delete(ctx.Done())
	var discoverer sync.WaitGroup
	defer discoverer.Wait()
	discoverer.Go(func() { d.Run(ctx, updates) })
	trackHealth(ctx, outcomes, health)
}

// Increment implements metrics.ResultMetric. Only watches have an informer's context. Other statuses than these are
// either part of the protocol, as 410 is, or reach handleError.
func (s *kubernetesSupervisor) Increment(ctx context.Context, code, _, host string) {
	switch code {
	case "200":
		s.observe(ctx, outcome{})
	case "429":
		s.observe(ctx, outcome{err: fmt.Errorf("the API server at %s responds with 429 Too Many Requests", host)})
	case "<error>":
		s.observe(ctx, outcome{err: fmt.Errorf("the API server at %s is unreachable", host), vague: true})
	}
}

func (s *kubernetesSupervisor) handleError(ctx context.Context, err error, _ string, _ ...any) {
	if err != nil { // nil: one event was skipped, which client-go logs
		s.observe(ctx, outcome{err: err})
	}
}

func (s *kubernetesSupervisor) observe(ctx context.Context, o outcome) {
	found, _ := s.running.Load(ctx.Done())
	if outcomes, ok := found.(chan outcome); ok {
		select {
		case outcomes <- o:
		case <-ctx.Done():
		}
	}
}
