package importer

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// loadNormalizer implements --normalize-bounds and --types-from.
func (o *importOptions) loadNormalizer(ctx context.Context, s *session) error {
	o.normalizer = relabel.NewNormalizer()
	if s.isSet("types-from") {
		prometheus, err := client.NewPrometheus("--types-from", client.Server{URL: o.typesFrom, Token: o.typesToken})
		if err != nil {
			return err
		}
		defer prometheus.Close()
		s.notef("reading the types of current series from Prometheus")
		return o.normalizer.LoadPrometheusTypes(ctx,
			relabel.TypeSource{Prometheus: prometheus, Cluster: s.Client, DryRun: o.dryRun})
	}
	err := o.normalizer.LoadScrapedTypes(ctx, s.Client)
	switch {
	case err != nil && (o.dryRun || fault.KindOf(err) == fault.Forbidden):
		s.notef("cannot tell which metrics are untyped, so all bounds are normalized: %v", err)
	case err != nil:
		return fmt.Errorf("check how scrapes store bounds: %w", err)
	}
	return nil
}

// warnOfBounds names the metrics whose bounds were kept, or normalized by a guess.
func (s *session) warnOfBounds(n *relabel.Normalizer) {
	if kept := n.Kept(); len(kept) > 0 {
		s.warn("untyped series keep their bounds, as in scrapes: " + show.Abbreviate(kept))
	}
	if guessed := n.Guessed(); len(guessed) > 0 {
		s.warn("bounds are normalized without a known type for " + show.Abbreviate(guessed) +
			". If a target exposes them untyped, as /federate does, its scrapes will not continue these series. " +
			"Only current series have a type: those of --types-from, or else those that the cluster scrapes")
	}
}
