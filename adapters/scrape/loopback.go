package scrape

import (
	"cmp"
	"net"
	"net/url"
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

// localAddress returns the target's address if its samples describe the machine that scrapes it, or else "". Those of a
// prober or proxy do not: its URL has the parameter target, or the host that was discovered.
func (f *activeTarget) localAddress() string {
	address, socket := f.target.URL(), f.target.GetValue(scrape.UnixSocketLabel)
	if f.job.ofNodes || (socket == "" && !isLoopback(address.Hostname())) || address.Query().Has("target") ||
		f.job.config.HTTPClientConfig.ProxyURL.URL != nil {
		return ""
	}
	discovered := hostOf(f.target.DiscoveredLabels(labels.NewBuilder(labels.EmptyLabels())).Get(model.AddressLabel))
	if request, _ := url.QueryUnescape(address.RequestURI()); !isLoopback(discovered) &&
		strings.Contains(request, discovered) {
		return ""
	}
	return cmp.Or(socket, address.Host)
}

// LoopbackTargets returns the targets whose series would continue with another machine's samples after a failover.
func (s *Scraper) LoopbackTargets() []string {
	if !s.c.Nodes.SpanHosts() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.loopback
}
