package grafana

import (
	"maps"
	"net/url"
	"regexp"
	"strings"
)

var (
	relativeTime  = regexp.MustCompile(`^now(-\d{1,5}[smhdwMy])?(/[dwMy])?$`)
	plainDuration = regexp.MustCompile(`^[1-9]\d{0,6}[smhdw]$`)
)

// relativeRange returns the chart parameters for a time range, or nil unless it is relative to now.
func relativeRange(from, to string) url.Values {
	span := strings.TrimPrefix(from, "now-")
	switch {
	case span == "24h" && to == "now":
		return url.Values{"span": {"1d"}} // as the console's preset
	case plainDuration.MatchString(span) && to == "now":
		return url.Values{"span": {span}}
	case relativeTime.MatchString(from) && relativeTime.MatchString(to):
		return url.Values{"from": {from}, "to": {to}}
	}
	return nil
}

// timeOf returns the chart parameters for the dashboard's time range. Fixed dates are those of the author's data, so
// Grafana's default replaces them.
func timeOf(dashboard value) url.Values {
	time := relativeRange(dashboard.get("time", "from").text(), dashboard.get("time", "to").text())
	if time == nil {
		time = url.Values{"span": {"6h"}}
	}
	if refresh := dashboard.get("refresh").text(); plainDuration.MatchString(refresh) {
		time.Set("refresh", refresh)
	}
	return time
}

// emptyRange matches the start of a range that has no length.
var emptyRange = regexp.MustCompile(`^now(-0+\w)?$`)

// setTime converts a time range of the panel's own, such as 24h or now/d, which ends now.
func (p *panel) setTime() error {
	if p.get("timeShift").text() != "" || p.get("timeCompare").text() != "" {
		return unsupported("a time shift")
	}
	from := strings.TrimSpace(p.get("timeFrom").text())
	if from == "" {
		return nil
	}
	if !strings.HasPrefix(from, "now") {
		from = "now-" + from
	}
	own := relativeRange(from, "now")
	if own == nil || emptyRange.MatchString(from) {
		return unsupported("the relative time %q", p.get("timeFrom").text())
	}
	for _, name := range []string{"span", "from", "to"} {
		p.parameters.Del(name)
	}
	maps.Copy(p.parameters, own)
	p.parameters.Set("own_range", "1")
	return nil
}
