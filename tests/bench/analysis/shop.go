package analysis

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

var (
	customerTag = tag{index: 0, key: "customer", prefix: "c", numbersLimit: 20_000}
	productTag  = tag{index: 1, key: "product", prefix: "p", numbersLimit: 200}
	countryTag  = tag{index: 2, key: "country", prefix: "k", numbersLimit: 25}
)

// ordersTable has the columns of the node's table.
const ordersTable = `CREATE TABLE amount AS SELECT time, customer, product, country, amount AS value
	FROM read_csv(getvariable('csv'), types = {'time': 'TIMESTAMPTZ', 'amount': 'DOUBLE'})`

type order struct{ customer, product, cents uint16 }

func newOrder(r *rand.Rand) order {
	return order{
		customer: uint16(r.Float64() * r.Float64() * float64(customerTag.numbersLimit)), // a few are large
		product:  uint16(r.IntN(productTag.numbersLimit)),
		cents:    uint16(100 + r.IntN(19_900)),
	}
}

func (o order) tags() [3]int {
	return [3]int{int(o.customer), int(o.product), int(o.customer) % countryTag.numbersLimit}
}

// Shop returns the orders of a year that ended two days ago.
func Shop(count int, seed uint64, today time.Time) (Dataset, error) {
	zone, err := localZone()
	if err != nil {
		return Dataset{}, err
	}
	r := rand.New(rand.NewPCG(seed, 0))
	orders := make([]order, count)
	for i := range orders {
		orders[i] = newOrder(r)
	}
	const year = 365 * day
	end := today.Add(-2 * day)
	start := end.Add(-year).Unix()
	e := &events{period: period{end.Add(-year), end}, metric: "amount", count: count, unitsPer: 100}
	e.at = func(i int) event {
		seconds := start + int64(i)*int64(year/time.Second)/int64(count)
		return event{micros: seconds * 1e6, tags: orders[i].tags(), units: int(orders[i].cents)}
	}
	total := eventQuery{
		name: "total", aggregate: []string{"agg", "sum"}, sql: "sum(value)", reduce: e.sumOf,
		metricsQL: "sum(sum_over_time($series[$range]))",
	}
	ofCustomer, months := total, total
	ofCustomer.name, ofCustomer.one = "customer", &customerTag
	months.name, months.by, months.zone = "months", &countryTag, zone
	months.metricsQL = "sum by (country) (sum_over_time($series[$range]))"
	queries := e.queries(total, e.topTen(customerTag), ofCustomer, e.p95(productTag), months, distinct(customerTag))
	return Dataset{
		Name: fmt.Sprint(count, " orders"), Samples: count, End: end, Queries: append(queries, e.consolePages()...),
		WriteCSV:    e.writeOrders,
		CSVFormat:   "1:time:rfc3339,2:label:customer,3:label:product,4:label:country,5:metric:amount",
		CreateTable: ordersTable,
		Arriving:    func(now time.Time) string { return arrivingOrders(r, now) },
	}, nil
}

func (e *events) writeOrders(out io.Writer) error {
	w := bufio.NewWriter(out) // Flush has the first error.
	_, _ = w.WriteString("time,customer,product,country,amount\n")
	for i := range e.count {
		one := e.at(i)
		_, _ = fmt.Fprintf(w, "%s,c%d,p%d,k%d,%d.%02d\n", time.UnixMicro(one.micros).UTC().Format(time.RFC3339),
			one.tags[0], one.tags[1], one.tags[2], one.units/100, one.units%100)
	}
	return w.Flush()
}

// arrivingOrders returns some orders, whose series are new or have ended.
func arrivingOrders(r *rand.Rand, now time.Time) string {
	const count = 20
	var lines strings.Builder
	for range count {
		one := newOrder(r)
		tags := one.tags()
		fmt.Fprintf(&lines, "amount,customer=c%d,product=p%d,country=k%d value=%v %d\n",
			tags[0], tags[1], tags[2], float64(one.cents)/100, now.UnixMilli())
	}
	return lines.String()
}

// consolePages returns the requests with which the console's first pages read the orders.
func (e *events) consolePages() []Query {
	const listed, valuesMax = `"metrics":["amount"]`, 1000
	newest := e.at(e.count - 1)
	latest := pageRequest{"/metrics/amount", fmt.Sprintf(`"value":%v,"timestamp":%q`,
		float64(newest.units)/e.unitsPer, time.UnixMicro(newest.micros).UTC().Format(time.RFC3339))}
	page := func(name string, requests ...pageRequest) Query {
		return Query{Name: name, IsPage: true, Turn: func(int) Request { return Request{page: requests} }}
	}
	return []Query{
		page("overview-page",
			pageRequest{"/series?list=metrics&limit=1", listed},
			pageRequest{"/series/top?limit=1000", `"metrics":[`},
			pageRequest{"/summary/ingest?freshness=5s", "{"},
			pageRequest{"/cluster", `"shards"`}),
		page("metrics-page",
			pageRequest{"/series?list=metrics&limit=100000", listed},
			pageRequest{"/series/top?limit=100000", `"metrics":[`},
			pageRequest{"/api/v1/metadata", `"success"`},
			pageRequest{"/aggregate?metric=amount&agg=avg&window=10m&fill=null&from=-6h&to=now", `"avg":null`},
			latest),
		page("explore-page",
			pageRequest{"/series?list=tag_keys&metric=amount&limit=1000", `["country","customer","product"]`},
			pageRequest{
				fmt.Sprint("/series?list=tag_values&metric=amount&key=customer&limit=", valuesMax),
				e.firstValues(customerTag, valuesMax),
			},
			pageRequest{"/series?metric=amount&limit=100", `"metric_name":"amount"`},
			latest),
	}
}

// firstValues returns the least values of a tag as JSON.
func (e *events) firstValues(of tag, limit int) string {
	var values []string
	for number, cell := range e.tallies(eventTurn{eventQuery: eventQuery{by: &of}}, e.period) {
		if cell.count > 0 {
			values = append(values, of.value(number))
		}
	}
	slices.Sort(values)
	return `["` + strings.Join(values[:min(limit, len(values))], `","`) + `"]`
}
