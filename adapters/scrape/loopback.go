package scrape

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/scrape"
)

// isLoopback reports whether a host is the machine that connects to it, whichever that is.
func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	name, _, _ := strings.Cut(strings.ToLower(host), ".")
	return ip.IsLoopback() || ip.IsUnspecified() || name == "" || name == "localhost" || name == "ip6-localhost" ||
		strings.HasSuffix(host, ".localhost")
}

func hostOf(address string) string { return (&url.URL{Host: address}).Hostname() }

// sameServiceLabel is "true" for a loopback target that leads to one service from every host, as a tunnel does.
const sameServiceLabel = "__same_on_all_hosts__"

// localAddress returns the target's address if its samples describe the machine that scrapes it, or else "". Those of a
// prober or proxy do not: its URL has the parameter target, or the host that was discovered.
func (f *activeTarget) localAddress() string {
	address, socket := f.target.URL(), f.target.GetValue(scrape.UnixSocketLabel)
	if f.job.ofNodes || (socket == "" && !isLoopback(address.Hostname())) || address.Query().Has("target") ||
		f.job.config.HTTPClientConfig.ProxyURL.URL != nil || f.target.GetValue(sameServiceLabel) == "true" {
		return ""
	}
	discovered := hostOf(f.target.DiscoveredLabels(labels.NewBuilder(labels.EmptyLabels())).Get(model.AddressLabel))
	if request, _ := url.QueryUnescape(address.RequestURI()); !isLoopback(discovered) &&
		strings.Contains(request, discovered) {
		return ""
	}
	return cmp.Or(socket, address.Host)
}

var errLoopback = errors.New("not scraped: nodes on several hosts have this loopback target, so its series would " +
	"change machines at a failover; write the name or address of the machine instead, or, if it leads to the same " +
	"service on every host, give it the label " + sameServiceLabel + `: "true"`)

// changesMachine reports whether the target's series would continue with another machine's samples after a failover.
func (f *activeTarget) changesMachine(nodes Nodes) bool {
	return f.local != "" && nodes.IsOnSeveralHosts(f.hash)
}

// LoopbackTargets returns the targets that are not scraped because of changesMachine.
func (s *Scraper) LoopbackTargets() (names []string) {
	s.mu.Lock()
	loopback := s.mu.loopback
	s.mu.Unlock()
	for _, f := range loopback {
		if f.changesMachine(s.c.Nodes) {
			names = append(names, fmt.Sprintf("%s of job %q", f.local, f.job.config.JobName))
		}
	}
	slices.Sort(names)
	return names
}
