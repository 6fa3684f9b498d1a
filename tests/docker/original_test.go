package docker

import (
	"context"
	"strings"
	"testing"
)

// original lists the commands of the project's first documentation that follow `docker-compose up -d`, in order, with
// parts of their output.
var original = []struct {
	typed string
	seen  []string
}{
	{`docker-compose ps`, []string{"control", "worker-1", "worker-2"}},
	{`curl -s http://localhost:8080/health -H "Authorization: Bearer local-dev-token-123"`, []string{
		`{"status":"healthy","message":"control is operational"`,
	}},
	{`curl -s http://localhost:8081/health -H "Authorization: Bearer local-dev-token-123"`, []string{
		`"worker-1 is operational"`,
	}},
	{`curl -s http://localhost:8082/health -H "Authorization: Bearer local-dev-token-123"`, []string{
		`"worker-2 is operational"`,
	}},
	{
		// The comma after the last member is printed there.
		`curl -s -w '%{http_code}' -X POST http://localhost:8080/metrics -H "Authorization: Bearer local-dev-token-123" -H "Content-Type: application/json" -d '{
  "metric_name": "memory_usage",
  "value": 75.5,
}'`,
		[]string{`"metric_name":"memory_usage","value":75.5`, "201"},
	},
	{
		`curl -s http://localhost:8080/metrics/memory_usage -H "Authorization: Bearer local-dev-token-123"`,
		[]string{`"metric_name":"memory_usage","value":75.5`},
	},
	{
		`curl -s "http://localhost:8080/aggregate?metric=memory_usage&from=2024-01-01T00:00:00Z&to=2099-12-31T23:59:59Z" -H "Authorization: Bearer local-dev-token-123"`,
		[]string{`"aggregations":{"avg":75.5,"min":75.5,"max":75.5,"count":1}`},
	},
	{
		`curl -s "http://localhost:8080/aggregate?metric=memory_usage&from=2024-01-01&window=1h&agg=avg,min,max,sum,count" -H "Authorization: Bearer local-dev-token-123"`,
		[]string{`"window":"1h"`, `"aggregations":{"avg":75.5,"min":75.5,"max":75.5,"sum":75.5,"count":1}`},
	},
	{
		`curl -s "http://localhost:8080/aggregate?metric=memory_usage&window=1d" -H "Authorization: ` +
			`Bearer local-dev-token-123"`,
		[]string{`"window":"1d"`, `"count":1`},
	},
	{`docker-compose logs control`, []string{"listening"}},
	{`docker-compose logs`, []string{"control", "worker-1", "worker-2"}},
	{`docker-compose restart`, nil},
	{
		`curl -s --retry 30 --retry-all-errors --retry-delay 1 --fail http://localhost:8080/metrics/memory_usage -H ` +
			`"Authorization: Bearer local-dev-token-123"`,
		[]string{`"value":75.5`},
	},
}

// typeOriginal types it into a shell. TestCompose types `up -d` before and `down` after it.
func typeOriginal(ctx context.Context, t *testing.T, s *stack) {
	t.Helper()
	environment := append([]string{"COMPOSE_PROJECT_NAME=" + s.project}, s.environment...)
	for _, o := range original {
		// Where only the newer command is installed, that is typed.
		typed := strings.Replace(o.typed, "docker-compose", strings.Join(s.compose[:len(s.compose)-2], " "), 1)
		got, err := command(ctx, environment, "sh", "-c", typed)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range o.seen {
			_, after, found := strings.Cut(got, want)
			if !found {
				t.Errorf("%s\nshows\n%s\nwant %q in it", typed, tail(got), want)
				break
			}
			got = after
		}
	}
	for _, n := range s.fleet.Nodes {
		s.awaitHealthy(ctx, t, n)
	}
	s.awaitWhole(ctx, t)
}
