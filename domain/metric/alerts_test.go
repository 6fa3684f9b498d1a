package metric_test

import (
	"errors"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestPartWithoutAlerts(t *testing.T) {
	anyOf := func(key string, values ...string) []metric.Matcher {
		return []metric.Matcher{{Key: key, Op: metric.MatchAnyOf, Values: values}}
	}
	team, err := metric.NewPart(anyOf("team", "a"))
	if err != nil {
		t.Fatal(err)
	}
	hiding := team.WithoutAlerts()
	if team.HidesAlerts() || !hiding.HidesAlerts() {
		t.Errorf("HidesAlerts=%v and %v, want false and true", team.HidesAlerts(), hiding.HidesAlerts())
	}
	for key, want := range map[string]bool{
		`ALERTS{team="a"}`: false, `ALERTS_FOR_STATE{team="a"}`: false, `ALERTS_sent{team="a"}`: true,
		`alerts{team="a"}`: true, `__exemplars__{__metric__="ALERTS",team="a"}`: false,
		`__exemplars__{__metric__="up",team="a"}`: true,
	} {
		series, err := metric.ParseSeriesKey(key)
		if err != nil || !team.Has(series) || hiding.Has(series) != want {
			t.Errorf("%s: %v, Has=%v and without alerts %v, want true and %v",
				key, err, team.Has(series), hiding.Has(series), want)
		}
	}

	// f lists a metric, or all if name is empty.
	f := func(name string, list []metric.Matcher, want error) {
		t.Helper()
		matchers, err := metric.NewSelection(list)
		if err != nil {
			t.Fatal(err)
		}
		spec := metric.ListingSpec{Kind: metric.ListSeries, Names: matchers}
		if name != "" {
			spec = metric.ListingSpec{Kind: metric.ListSeries, Matchers: matchers}
			spec.Metric, _ = metric.New(name)
		}
		listing, err := metric.NewListing(spec)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := listing.Within(hiding, spec.Metric); !errors.Is(err, want) {
			t.Errorf("%s %v without alerts: %v, want %v", name, list, err, want)
		}
		if _, err := listing.Within(team, spec.Metric); err != nil {
			t.Errorf("%s %v with alerts: %v", name, list, err)
		}
	}
	f("ALERTS", nil, metric.ErrAlertsHidden)
	f("ALERTS_FOR_STATE", nil, metric.ErrAlertsHidden)
	f("", anyOf(metric.NameKey, "up", "ALERTS"), metric.ErrAlertsHidden)
	f(metric.MetadataName, anyOf(metric.AboutTag, "ALERTS"), metric.ErrAlertsHidden)
	f(metric.ExemplarsName, anyOf("queue", "ALERTS"), nil)
	f("up", anyOf("queue", "ALERTS"), nil)
	f("", []metric.Matcher{{Key: metric.NameKey, Op: metric.MatchPattern, Values: []string{"ALERTS.*"}}}, nil)
	f("", []metric.Matcher{{Key: metric.NameKey, Op: metric.MatchNoneOf, Values: []string{"ALERTS"}}}, nil)
}
