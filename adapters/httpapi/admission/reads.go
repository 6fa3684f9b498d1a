package admission

import (
	"net/url"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/query/weight"
)

// AdmitText waits until a read may parse so many bytes, which it holds already.
func AdmitText(x *response.Exchange, bytes int) error {
	x.Ticket.Keep(int64(bytes))
	return x.Ticket.Add(weight.OfText(bytes))
}

// AdmitParams waits until a read may parse a query string or a form, and then until it may compile the patterns in it.
// These are found by the names of their parameters, whatever the route.
func AdmitParams(x *response.Exchange, query string) error {
	if query == "" {
		return nil
	}
	shortenWait(x, query)
	if err := AdmitText(x, len(query)); err != nil {
		return err
	}
	patterns := params.WeighPatterns(query)
	for name, value := range params.Scan(query) {
		if name == "query" || name == "match[]" {
			patterns += promql.WeighPatterns(value)
		}
	}
	return x.Ticket.Add(patterns)
}

// shortenWait applies the parameter timeout to the wait for admission. The endpoint reports an invalid one.
func shortenWait(x *response.Exchange, query string) {
	const pairBytesMax = 64
	for pair := range strings.SplitSeq(query, "&") {
		if !strings.HasPrefix(pair, "timeout=") || len(pair) > pairBytesMax {
			continue
		}
		form, _ := url.ParseQuery(pair)
		if timeout, _ := params.FromForm(form).Timeout(); timeout > 0 {
			x.Ticket.Shorten(timeout)
		}
		return
	}
}
