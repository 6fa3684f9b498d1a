// Command pictures takes the documentation's screenshots of the console: each page, light and dark, on a cluster of
// three real nodes with the demo data.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// pages are the addresses in the console, and an expression that is true once all is there to see.
var pages = []struct{ name, address, ready string }{
	{
		"explore", "#/explore?metric=demo_cpu_utilization&by=instance&span=7d",
		"document.querySelectorAll('.legend tbody tr').length === 4 && document.querySelector('.loading') === null",
	},
	{
		// A canvas is 300 wide until something was drawn.
		"metrics", "#/metrics",
		"document.querySelectorAll('.spark').length === 6 && [...document.querySelectorAll('.spark')].every((c) => " +
			"c.width !== 300 && c.closest('tr').cells[3].textContent)",
	},
	{
		"dashboards", "#/dashboards?name=Servers",
		"document.querySelectorAll('.names .mark').length === 7",
	},
	{
		"alerts", "#/alerts",
		"document.querySelectorAll('.alert tbody tr').length === 2 && document.querySelector('.alert " +
			".chart').ariaLabel.includes('threshold')",
	},
	{"cluster", "#/cluster", "document.querySelectorAll('.nodes .leader').length === 8 && " +
		"document.querySelectorAll('.nodes .replica').length === 24"},
	{"queries", "#/queries", "document.querySelectorAll('.queries tbody tr').length > 5"},
}

// kept is what the cluster is given to show: by path, with the body.
var kept = map[string]string{
	"/dashboards/Servers": `{"revision": 0, "charts": [
		{"title": "Processors", "questions": "metric=demo_cpu_utilization&by=instance&span=7d&unit=percent"},
		{"title": "Requests", "questions": "metric=demo_request_count&agg=sum&span=7d"},
		{"title": "Network", "questions": "metric=demo_network_in&agg=p95&span=7d&unit=bytes"},
		{"title": "Disk, on a logarithmic axis", "questions": "metric=demo_disk_write_bytes&span=7d&axis=log"}]}`,
	"/rules/servers": `{"groups": [{"name": "servers", "interval": "10s", "rules": [
		{"alert": "Busy", "expr": "last_over_time(demo_cpu_utilization[1h]) > 10", "annotations": {"summary": "{{ $labels.instance }} is busy"}}]}]}`,
}

var looks = []struct {
	name string
	dark bool
}{{"", false}, {"-dark", true}}

func main() {
	binary := flag.String("binary", "bin/raftmetrics", "the server to run")
	out := flag.String("out", "docs/images", "folder for the pictures")
	flag.Parse()
	if err := run(*binary, *out); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "pictures:", err)
		os.Exit(1)
	}
}

func run(binary, out string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	folder, err := os.MkdirTemp("", "raftmetrics-pictures-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	f, err := fleet.New(ctx, fleet.Options{
		Binary: binary, Folder: folder, Workers: 2, Direct: true, Environment: []string{"DUCKDB_MEMORY_LIMIT=256MiB"},
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Start(ctx); err != nil {
		return err
	}
	if err := node.FillWithDemo(ctx, binary, "http://"+f.Nodes[0].Address); err != nil {
		return err
	}
	client := node.NewClient("http://"+f.Nodes[0].Address, 1)
	defer client.Close()
	for path, body := range kept {
		response, err := client.Do(ctx, http.MethodPut, path, body)
		if err == nil && response.Status >= http.StatusMultipleChoices {
			err = fmt.Errorf("PUT %s returned %d: %s", path, response.Status, response.Body)
		}
		if err != nil {
			return err
		}
	}
	page, err := browser.Open(ctx)
	if err != nil {
		return err
	}
	defer page.Close()
	var names []string
	for _, look := range looks {
		if err := page.Look(1440, 900, look.dark); err != nil {
			return err
		}
		for _, p := range pages {
			name := filepath.Join(out, "console-"+p.name+look.name+".png")
			names = append(names, name)
			if err := take(page, "http://"+f.Nodes[0].Address+"/ui/"+p.address, p.ready, name); err != nil {
				return err
			}
		}
	}
	return shrink(ctx, names)
}

// take writes a picture of a page once it is ready.
func take(page *browser.Page, url, ready, name string) error {
	if err := errors.Join(page.Go("about:blank"), page.Go(url), page.Await(ready), page.See("healthy")); err != nil {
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
	arguments := append([]string{"--force", "--strip", "--ext", ".png", "64"}, names...)
	if text, err := exec.CommandContext(ctx, "pngquant", arguments...).CombinedOutput(); err != nil {
		return fmt.Errorf("make the pictures smaller (Debian's package pngquant): %w %s", err, text)
	}
	return nil
}
