package main

import (
	"context"
	_ "embed"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

//go:embed report.json
var weeklyReport string

var (
	countries = []string{
		"Germany", "France", "Netherlands", "Spain", "Italy", "Belgium", "Austria", "Sweden", "Ireland", "Portugal",
	}
	categories = []string{"Kitchen", "Lighting", "Textiles", "Garden"}
)

// fillShop stores three weeks of generated orders, and their weekly report.
func fillShop(ctx context.Context, client *node.Client) error {
	for _, post := range []struct{ path, body string }{
		{"/write?precision=s", orders(time.Now())},
		{"/dashboards?name=Weekly+report", weeklyReport},
	} {
		response, err := client.Do(ctx, http.MethodPost, post.path, post.body)
		if err != nil {
			return err
		}
		if response.Status >= http.StatusMultipleChoices {
			return &node.StatusError{Response: response, Request: "POST " + post.path}
		}
	}
	return nil
}

// orders returns line protocol. A fifth of the orders are those of guests, and have no customer.
func orders(now time.Time) string {
	const customers = 900
	random := rand.New(rand.NewPCG(1, 2))
	favouringFirst := func(n int) int { return int(float64(n) * math.Pow(random.Float64(), 2)) }
	var lines strings.Builder
	for at := now.AddDate(0, 0, -21); at.Before(now); at = at.Add(time.Second + pause(random, at)) {
		tags := ",country=" + countries[favouringFirst(len(countries))] +
			",category=" + categories[favouringFirst(len(categories))]
		if random.IntN(5) > 0 {
			tags += fmt.Sprintf(",customer=C%d", 12000+favouringFirst(customers))
		}
		fmt.Fprintf(&lines, "orders%s value=%.2f %d\n", tags, math.Exp(4.4+0.8*random.NormFloat64()), at.Unix())
	}
	return lines.String()
}

// pause returns the time until the next order, which is longer at weekends.
func pause(random *rand.Rand, at time.Time) time.Duration {
	mean := 7 * time.Minute
	if day := at.Weekday(); day == time.Saturday || day == time.Sunday {
		mean = 11 * time.Minute
	}
	return time.Duration(random.ExpFloat64() * float64(mean))
}
