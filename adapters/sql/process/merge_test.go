package process_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// orders has a metric of short series, in pages of 1,000.
type orders struct{ source }

func (orders) TagKeys(context.Context, metric.Metric) ([]string, bool, error) {
	return []string{"customer", "product"}, true, nil
}

func (o orders) Scan(rawdata.Selector) outbound.SampleScan {
	return &pagesOfOrders{pages: slices.Collect(slices.Chunk(o.series, 1000))}
}

type pagesOfOrders struct {
	pages [][]rawdata.Series
}

func (p *pagesOfOrders) Next(_ context.Context, use func(*rawdata.Series) error) (more bool, err error) {
	for i := 0; i < len(p.pages[0]) && err == nil; i++ {
		err = use(&p.pages[0][i])
	}
	p.pages = p.pages[1:]
	return len(p.pages) > 0, err
}

// TestMergedSeriesKeepTheirRows has more series than a scan keeps in memory. Some lack a product, and some are long.
func TestMergedSeriesKeepTheirRows(t *testing.T) {
	tier.Slow(t)
	const count = 30_000
	var source orders
	var rows, products [3]int64
	for i := range int64(count) {
		key := fmt.Sprintf(`sales{customer="%s%d",product="p%d"}`, strings.Repeat("c", 900), i, i%3)
		series, err := metric.ParseSeriesKey(strings.Replace(key, `,product="p0"`, "", 1))
		if err != nil {
			t.Fatal(err)
		}
		values := make([]float64, 1+20*(i%100/99))
		for k := range values {
			values[k] = float64(i)
			rows[i%3]++
			products[i%3] += i * (count - i + int64(k))
		}
		column := rawdata.NewRegularColumn(count-i, 1, values)
		source.series = append(source.series, rawdata.Series{Series: series, Columns: []rawdata.Column{column}})
	}
	parsed, err := statement.New(`SELECT product, count(*) AS n, sum(value::BIGINT * epoch_us(time))::BIGINT AS s,
		(SELECT count(DISTINCT customer) FROM sales WHERE value * 2 >= 0) AS customers
		FROM sales GROUP BY product ORDER BY product NULLS FIRST`, statement.CSV)
	if err != nil {
		t.Fatal(err)
	}
	var want strings.Builder
	want.WriteString("product,n,s,customers\n")
	for i, product := range []string{"", "p1", "p2"} {
		fmt.Fprintf(&want, "%s,%d,%d,%d\n", product, rows[i], products[i], count)
	}
	var got bytes.Buffer
	err = newEngine(t).RunStatement(t.Context(), parsed, source, &got)
	if err != nil || got.String() != want.String() {
		t.Errorf("%s%v, want\n%s", got.String(), err, want.String())
	}
}
