package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestSomeOfManyHosts queries a few of 12,000 hosts, whose samples are in all eight shards, from memory and from files.
func TestSomeOfManyHosts(t *testing.T) {
	const hosts = 12_000
	c := connect(t, start(t, t.TempDir()))
	lines, all := make([]string, hosts), make([]string, hosts)
	for i := range lines {
		all[i] = fmt.Sprintf("h%05d", i)
		lines[i] = fmt.Sprintf("load,host=h%05d value=%d 1764239400", i, i*7919%hosts)
	}
	do(t, c, 204, "POST", "/write?precision=s", strings.Join(lines, "\n"))
	host := func(value int) string { // the one that has it
		for i := range hosts {
			if i*7919%hosts == value {
				return fmt.Sprintf("h%05d", i)
			}
		}
		return ""
	}
	f := func(want []string, query ...string) {
		t.Helper()
		var got struct {
			Groups []struct{ Tags map[string]string }
		}
		if err := c.Get(t.Context(), "/aggregate", &got,
			append([]string{"metric", "load", "group_by", "host"}, query...)...); err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, g := range got.Groups {
			names = append(names, g.Tags["host"])
		}
		if !slices.Equal(names, want) {
			t.Errorf("%v: %v, want %v", query, names, want)
		}
	}
	for _, where := range []string{"memory", "files"} {
		t.Run(where, func(*testing.T) {
			f([]string{host(hosts - 1), host(hosts - 2), host(hosts - 3)}, "agg", "max", "top", "3")
			f([]string{host(0), host(1)}, "agg", "p50,last", "bottom", "2")
			f([]string{"h00000", "h00001"}, "agg", "avg", "limit", "2", "window", "1h")
			f(all)
		})
		do(t, c, 200, "POST", "/cluster/flush", "")
	}
}
