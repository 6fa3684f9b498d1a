// Command pictures takes the documentation's screenshots of the console, light and dark, on a cluster of three real
// nodes that monitors a simulated site: on an ordinary day, and in an outage.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/hosts"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// view is a page of the console.
type view struct {
	name, address string
	ready         string // JavaScript that is true once the page has its content
	inDocs        bool
}

func shows(text string) string { return fmt.Sprintf("document.body.innerText.includes(%q)", text) }

// scene is a state of the site, and the pages that show it.
type scene struct {
	calm  bool
	down  int // hosts
	views []view
}

var scenes = []scene{{calm: true, down: 1, views: calmViews}, {down: hosts.HostsDown, views: outageViews}}

var calmViews = []view{
	{"dashboards", "#/dashboards?name=Hosts", shows("iowait") + " && " + shows("1 firing"), true},
	{"explore", "#/explore?" + url.Values{
		"mode": {"promql"}, "span": {"1h"}, "legend": {"{{__host__}}"}, "style": {"bars"}, "stack": {"1"},
		"promql": {"sum by (instance) (\n  increase(node_network_transmit_bytes_total[$__window])\n)"},
	}.Encode(), shows("db-02"), true},
	{"report", "#/dashboards?name=Weekly+report", shows("Top 10 of") + " && " + shows("Portugal"), true},
}

var outageViews = []view{
	{"overview", "#/", shows("HostDown") + " && " + shows("Probes") + " && !" + shows("not scraped yet"), true},
	{"table", "#/explore?mode=promql&promql=node_memory_MemAvailable_bytes&view=table", shows("GiB"), false},
	{"dashboard-list", "#/dashboards", shows("Probes"), false},
	{"hosts", "#/dashboards?name=Hosts", shows("GiB") + " && " + shows("web-01"), false},
	{"probes", "#/dashboards?name=Probes", shows("docs.example.org"), false},
	{"nodes", "#/dashboards?name=Cluster", shows("GiB"), false},
	{"metric-list", "#/metrics", shows("user_id"), false},
	{"metrics", "#/metrics?metric=shop_requests_total", shows("user_id"), true},
	{"alerts", "#/alerts", shows("HostDown") + " && " + shows("silenced"), true},
	{"history", "#/alerts?view=history&span=15m", shows("HostDown"), false},
	{"silences", "#/alerts?view=silences", shows("Disks are being replaced"), false},
	{"rules", "#/alerts?view=rules", shows("HighLoad"), false},
	{"rule", "#/alerts?view=rules&file=api/hosts&group=hosts&rule=HighLoad", shows("have fired"), true},
	{"targets", "#/targets", shows("503"), false},
	{"cluster", "#/cluster", "document.querySelectorAll('.nodes .replica').length === 24", true},
	{"queries", "#/queries", "document.querySelectorAll('.queries tbody tr').length > 5", false},
}

// settled is true once the header has its counts, nothing is loading, and no request has ended for a second.
func (s scene) settled() string {
	return fmt.Sprintf(`document.querySelector('header').innerText.includes('%d') &&
		!document.body.innerText.includes('Loading…') &&
		performance.getEntriesByType('resource').every((r) => performance.now() - r.responseEnd > 1000)`, s.down)
}

type look struct {
	suffix        string
	width, height int64
	dark          bool
}

var (
	desktop = []look{{"", 1440, 900, false}, {"-dark", 1440, 900, true}}
	phone   = []look{{"-phone", 390, 1400, false}, {"-phone-dark", 390, 1400, true}}
)

// heights has the views that need more than a screen.
var heights = map[string]int64{"report": 1000}

func main() {
	binary := flag.String("binary", "bin/raftmetrics", "the server to run")
	out := flag.String("out", "docs/images", "folder for the pictures")
	all := flag.Bool("all", false, "take every page, also at the width of a phone, to review the layout")
	flag.Parse()
	for _, s := range scenes {
		if err := s.run(*binary, *out, *all); err != nil {
			_, _ = fmt.Fprintln(os.Stderr, "pictures:", err)
			os.Exit(1)
		}
	}
}

func (s scene) run(binary, out string, all bool) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	folder, err := os.MkdirTemp("", "raftmetrics-pictures-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	site, err := hosts.New(folder, hosts.Options{Interval: 15 * time.Second, History: 3 * time.Hour, Calm: s.calm})
	if err != nil {
		return err
	}
	defer site.Close()
	f, err := fleet.New(ctx, fleet.Options{
		Binary: binary, Folder: folder, Workers: 2, Direct: true, Environment: site.Environment(),
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Start(ctx); err != nil {
		return err
	}
	client := node.NewClient("http://"+f.Nodes[0].Address, 1)
	defer client.Close()
	monitor := exec.CommandContext(ctx, binary, "monitor", "--server", client.URL())
	monitor.Env = []string{"AUTH_TOKEN=" + node.Token}
	if text, err := monitor.CombinedOutput(); err != nil {
		return fmt.Errorf("turn on self-monitoring: %w %s", err, text)
	}
	if err := site.Fill(ctx, client); err != nil {
		return err
	}
	if err := fillShop(ctx, client); err != nil {
		return err
	}
	page, err := browser.Open(ctx)
	if err != nil {
		return err
	}
	defer page.Close()
	names, err := s.takeAll(page, client.URL(), out, all)
	if err != nil {
		return err
	}
	return shrink(ctx, names)
}

// takeAll writes the pictures to the folder out, and returns their file names.
func (s scene) takeAll(page *browser.Page, server, out string, all bool) ([]string, error) {
	looks := desktop
	if all {
		looks = slices.Concat(desktop, phone)
	}
	var names []string
	for _, l := range looks {
		for _, v := range s.views {
			if !all && !v.inDocs {
				continue
			}
			if err := page.Look(l.width, max(l.height, heights[v.name]), l.dark); err != nil {
				return nil, err
			}
			name := filepath.Join(out, "console-"+v.name+l.suffix+".png")
			names = append(names, name)
			if err := take(page, server+"/ui/"+v.address, v.ready+" && "+s.settled(), name); err != nil {
				return nil, err
			}
		}
	}
	return names, nil
}

// take writes a picture of a page once it is ready.
func take(page *browser.Page, address, ready, name string) error {
	if err := errors.Join(page.Go("about:blank"), page.Go(address), page.Await(ready)); err != nil {
		return err
	}
	png, err := page.Picture()
	if err != nil {
		return err
	}
	return os.WriteFile(name, png, 0o644)
}

// shrink reduces the colours of the screenshots, which cuts their size to a third.
func shrink(ctx context.Context, names []string) error {
	arguments := append([]string{"--force", "--strip", "--ext", ".png", "128"}, names...)
	if text, err := exec.CommandContext(ctx, "pngquant", arguments...).CombinedOutput(); err != nil {
		return fmt.Errorf("make the pictures smaller (Debian's package pngquant): %w %s", err, text)
	}
	return nil
}
