package failover

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"
)

const regionsApart = 80 * time.Millisecond

// TestSlowLinksRoundTrips counts the round trips of requests that read several times. With -release, it logs those of
// the last release too.
func TestSlowLinksRoundTrips(t *testing.T) {
	f := func(name, binary string, joinMax, groupMax float64) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, w := newDistantSite(t)
			for _, m := range s.machines {
				m.binary = binary
			}
			s.start()
			s.addTablesAndAlerts()
			nearJoin, nearGroup := s.fastestJoin(), s.fastestEvaluation()
			w.setRoundTrip(regionsApart, 0, 1, 2)
			trips := func(d time.Duration) float64 { return math.Round(float64(d) / float64(regionsApart)) }
			join, group := trips(s.fastestJoin()-nearJoin), trips(s.fastestEvaluation()-nearGroup)
			t.Logf("round trips: %v for a join, %v for a group of 30 alerts", join, group)
			if join > joinMax || group > groupMax {
				t.Errorf("want at most %v and %v", joinMax, groupMax)
			}
		})
	}
	f("this version", *binaryFlag, 4, 6)
	if *releaseFlag != "" {
		f("the last release", *releaseFlag, math.Inf(1), math.Inf(1))
	}
}

func (s *site) addTablesAndAlerts() {
	var lines, alerts strings.Builder
	for i := range 64 {
		fmt.Fprintf(&lines, "a,i=%d value=1 %[2]d\nb,i=%[1]d value=2 %[2]d\n", i, time.Now().Unix())
	}
	for i := range 30 {
		fmt.Fprintf(&alerts, "{alert: A%d, expr: max(a) > 0},", i)
	}
	client := s.machines[0].client
	s.await(func(ctx context.Context) error {
		return post(ctx, client, "/write?precision=s", lines.String(), "text/plain")
	})
	file := "groups: [{name: g, interval: 3s, rules: [" + alerts.String() + "]}]"
	response, err := client.Do(s.t.Context(), http.MethodPut, "/rules/alerts", file)
	if err != nil || response.Status >= http.StatusMultipleChoices {
		s.t.Fatalf("the rules: %+v, %v", response, err)
	}
}

// attempts is how often a duration is measured. The least one counts, since a busy machine only adds time.
const attempts = 5

func (s *site) fastestJoin() time.Duration {
	const join = "SELECT sum(a.value * b.value) FROM a JOIN b USING (time, i)"
	fastest := time.Duration(math.MaxInt64)
	for range attempts {
		began := time.Now()
		must(s.t, post(s.t.Context(), s.machines[0].client, "/sql", join, "text/plain"))
		fastest = min(fastest, time.Since(began))
	}
	return fastest
}

func (s *site) fastestEvaluation() time.Duration {
	fastest, last := time.Duration(math.MaxInt64), time.Now()
	for range attempts {
		s.await(func(ctx context.Context) error {
			var rules struct {
				Data struct {
					Groups []struct {
						LastEvaluation time.Time
						EvaluationTime float64
					}
				}
			}
			if err := s.machines[0].client.Get(ctx, "/api/v1/rules", &rules); err != nil {
				return err
			}
			for _, g := range rules.Data.Groups {
				if g.LastEvaluation.After(last) {
					last = g.LastEvaluation
					fastest = min(fastest, time.Duration(g.EvaluationTime*float64(time.Second)))
					return nil
				}
			}
			return errors.New("there is no new evaluation")
		})
	}
	return fastest
}
