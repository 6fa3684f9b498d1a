package promql

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	scrapes        = 160
	scrapeInterval = 15_000 // ms
	scrapeBegin    = 1798156800_000
)

// target is a program that Prometheus scrapes.
type target struct {
	job, instance string
	text          string // its first response, in the exposition format
	// restarted is the scrape before which the target restarted, and down is the half-open range of scrapes that fail.
	restarted int
	down      [2]int
}

// object is something in Kubernetes. names are what stands for variables in lines of its kind.
type object struct {
	kind   string
	silent [2]int
	names  []string
}

// kubernetes are the objects of a small cluster. In the middle one pod is replaced by another.
func kubernetes() (all []object) {
	const middle = scrapes / 2
	for _, host := range []string{"db-1", "db-2", "web-1"} {
		all = append(all, object{kind: "node", names: []string{"$node", `node="` + host + `"`}})
	}
	for _, namespace := range []string{"shop", "tools"} {
		all = append(all,
			object{kind: "workload", names: []string{"$workload", `namespace="` + namespace + `",deployment="web"`}})
	}
	for i, pod := range []struct {
		namespace, name, host string
		silent                [2]int
	}{
		{"shop", "web-7d9-aaaaa", "web-1", [2]int{middle, scrapes}},
		{"shop", "web-7d9-bbbbb", "db-1", [2]int{0, middle}},
		{"shop", "web-7d9-ccccc", "db-2", [2]int{}},
		{"shop", "db-0", "db-1", [2]int{}},
		{"tools", "agent-ddddd", "db-2", [2]int{}},
	} {
		labels := fmt.Sprintf(`namespace="%s",pod="%s"`, pod.namespace, pod.name)
		names := []string{
			"$pod", labels, "$host", pod.host, "$owner", pod.name[:strings.LastIndexByte(pod.name, '-')], "$uid",
			fmt.Sprint("uid-", i),
		}
		all = append(all, object{kind: "pod", silent: pod.silent, names: names})
		for _, container := range []string{"main", "proxy"} {
			names := append([]string{"$container", labels + `,container="` + container + `"`, "$name", container},
				names...)
			all = append(all, object{kind: "container", silent: pod.silent, names: names})
		}
	}
	return all
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// targets returns the scrape targets. The exporters' responses are recorded; those of Kubernetes are synthetic.
func targets(t *testing.T) (all []target) {
	t.Helper()
	kinds := map[string]string{}
	for _, part := range strings.Split(read(t, "kubernetes"), "# EACH ")[1:] {
		head, lines, _ := strings.Cut(part, "\n")
		kind, _, _ := strings.Cut(head, ":")
		kinds[kind] = lines
	}
	node, postgres, nginx, blackbox, program := read(t, "node"), read(t, "postgres"), read(t, "nginx"),
		read(t, "blackbox"), read(t, "go")
	for _, host := range []target{
		{instance: "db-1"}, {instance: "db-2", down: [2]int{60, 75}}, {instance: "web-1", restarted: 90},
	} {
		host.job, host.text = "node", strings.ReplaceAll(node, "$host", host.instance)+kinds["host"]
		host.instance += ":9100"
		all = append(all, host)
	}
	all = append(
		all,
		target{job: "postgres", instance: "db-1:9187", text: postgres, restarted: 50}, target{
			job: "postgres", instance: "db-2:9187", text: postgres, down: [2]int{60, 75},
		},
		target{job: "nginx", instance: "web-1:9113", text: nginx, restarted: 90},
		target{job: "blackbox", instance: "https://shop.example", text: blackbox}, target{
			job: "blackbox", instance: "https://pay.example/health", text: blackbox,
		},
		target{job: "shop", instance: "web-1:8080", text: program, restarted: 120}, target{
			job: "shop", instance: "db-1:8080", text: program,
		},
	)
	for i, o := range kubernetes() {
		all = append(all,
			target{
				job: "kubernetes", instance: fmt.Sprint("10.0.0.", i), down: o.silent,
				text: strings.NewReplacer(o.names...).Replace(kinds[o.kind]),
			})
	}
	return all
}

// scraped is a series of a target.
type scraped struct {
	labels  labels.Labels
	first   float64
	counter bool
	still   bool // it never changes
	hash    uint32
}

var (
	countsByName = regexp.MustCompile(`_(total|bucket|sum|count)$`)
	stillByName  = regexp.MustCompile(
		`(?i)total_bytes|_(size|max|limit|capacity|spec|created|start_time|boot_time|expiry)|resource|allocatable|quota|version|status_code|replicas`,
	)
)

// parse returns the series of a target.
func (g *target) parse(t *testing.T) (all []scraped) {
	t.Helper()
	parser, err := textparse.New([]byte(g.text), "text/plain", labels.NewSymbolTable(), textparse.ParserOptions{})
	if err != nil {
		t.Fatal(err)
	}
	types := map[string]model.MetricType{}
	for {
		entry, err := parser.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("%s: %v", g.instance, err)
		}
		switch entry { //nolint:exhaustive // exporters send nothing else that has samples
		case textparse.EntryType:
			name, kind := parser.Type()
			types[string(name)] = kind
		case textparse.EntrySeries:
			s := scraped{}
			_, _, s.first = parser.Series()
			parser.Labels(&s.labels)
			name := s.labels.Get(model.MetricNameLabel)
			kind, typed := types[name]
			// Counters of the kernel have no type.
			s.counter = kind == model.MetricTypeCounter || typed && kind == model.MetricTypeUnknown ||
				!typed && countsByName.MatchString(name)
			s.still = !s.counter && (s.first == 0 || s.first == 1 || stillByName.MatchString(name))
			s.labels = labels.NewBuilder(s.labels).Set("job", g.job).Set("instance", g.instance).
				Set("cluster", "prod").Labels()
			hash := fnv.New32a()
			_, _ = hash.Write([]byte(s.labels.String()))
			s.hash = hash.Sum32()
			all = append(all, s)
		}
	}
	up := labels.FromStrings(model.MetricNameLabel, "up", "job", g.job, "instance", g.instance, "cluster", "prod")
	return append(all, scraped{labels: up, first: 1, still: true})
}

// at returns the value in a scrape. Of counters it is what they counted: grown is how much the target did since it
// began.
func (s *scraped) at(scrape int, grown float64, began bool) float64 {
	value := s.first
	switch {
	case s.still:
		return value
	case s.counter && value == 0:
		value = math.Floor(grown * float64(s.hash%4) * 10) // some never count
	case s.counter && began:
		value *= grown
	case s.counter:
		value *= 1 + grown
	default:
		value *= 1 + 0.1*math.Sin(float64(scrape)/9+float64(s.hash))
	}
	if s.first == math.Trunc(s.first) {
		value = math.Round(value)
	}
	return value
}

// scrape writes what Prometheus stores of a target: its samples, and stale markers when it goes down.
func (g *target) scrape(t *testing.T, random *rand.Rand, into ...storage.AppenderV2) (names []string) {
	t.Helper()
	all := g.parse(t)
	offset := random.Int64N(scrapeInterval)
	grown, was := 0.0, false
	for scrape := range scrapes {
		grown += 0.004 * random.Float64()
		if scrape == g.restarted {
			grown = 0
		}
		responses := scrape < g.down[0] || scrape >= g.down[1]
		at := scrapeBegin + offset + int64(scrape)*scrapeInterval
		for k := range all {
			s := &all[k]
			value := s.at(scrape, grown, g.restarted > 0 && scrape >= g.restarted)
			switch isUp := k == len(all)-1; {
			case isUp && !responses:
				value = 0
			case !responses && !was:
				continue
			case !responses:
				value = metric.StaleMarker
			}
			for _, to := range into {
				if _, err := to.Append(0, s.labels, 0, at, value, nil, nil, storage.AppendV2Options{}); err != nil {
					t.Fatalf("%s: %v", s.labels, err)
				}
			}
		}
		was = responses
	}
	for _, s := range all {
		names = append(names, s.labels.Get(model.MetricNameLabel))
	}
	return names
}

// scrapeEnd is when the last scrapes were.
var scrapeEnd = time.UnixMilli(scrapeBegin + scrapes*scrapeInterval)
