package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// oldStore is a server to migrate from, beside the node that replaces it.
type oldStore struct {
	*reader
	heading, address string
	old, ours        *node.Client
}

// TestOtherStores follows docs/migration-other.md for agents that have begun to write to both servers. It also
// compares the responses to common senders with InfluxDB's.
func TestOtherStores(t *testing.T) {
	tier.Long(t)
	t.Run("InfluxDB", func(t *testing.T) {
		s := newOldStore(t, "InfluxDB")
		s.write(t, "influxdb.conf", fmt.Sprintf(influxConfig, s.folder, s.address))
		s.spawn(tool.Find(t, "influxd", "influxdb"), "-config", s.folder+"/influxdb.conf")
		do(t, s.old, http.StatusOK, http.MethodPost, "/query?q=CREATE+DATABASE+telegraf", "")
		s.send()
		s.migrate()
		do(t, s.old, http.StatusOK, http.MethodPost,
			"/query?q=CREATE+RETENTION+POLICY+yearly+ON+telegraf+DURATION+INF+REPLICATION+1", "")
		do(t, s.old, http.StatusNoContent, http.MethodPost, "/write?db=telegraf&rp=yearly&precision=s",
			"summary value=1 1764239400")
		s.typeBatch([]example{{
			typed:   "policy=yearly bash -e steps.sh && sh compare-totals.sh\n",
			printed: "policy yearly needs … 1 of 1 metrics agree all totals agree",
		}})
	})
	t.Run("Senders", func(t *testing.T) { compareSendersWithInfluxDB(t) })
	t.Run("VictoriaMetrics", func(t *testing.T) {
		s := newOldStore(t, "VictoriaMetrics")
		s.spawn(tool.Find(t, "victoria-metrics", "victoria-metrics"),
			"-httpListenAddr="+s.address, "-storageDataPath="+s.folder+"/victoria")
		s.send()
		s.await(
			example{
				typed: fmt.Sprintf("curl %s/internal/force_flush && curl %[1]s/api/v1/export -d match[]=valve_value"+
					" | jq -s 'map(.values[]) | length'\n", s.address),
				printed: "3",
			},
		)
		s.migrate()
	})
}

// influxConfig turns usage reports off, in Debian's spelling and in the original one.
const influxConfig = `reporting-enabled = false
reporting-disabled = true
bind-address = "127.0.0.1:0"
[meta]
dir = "%s/meta"
[data]
dir = "%[1]s/data"
wal-dir = "%[1]s/wal"
[http]
bind-address = %[2]q
`

func newOldStore(t *testing.T, heading string) *oldStore {
	t.Helper()
	tool.Find(t, "jq", "jq")
	s := &oldStore{reader: newReader(t), heading: heading}
	var err error
	s.address, err = fleet.FreeAddress(t.Context(), fleet.Loopback)
	s.check(err)
	s.old = node.NewClient("http://"+s.address, 1)
	t.Cleanup(s.old.Close)
	s.ours = connect(t, start(t, t.TempDir(), "PORT="+s.port, "SHARDS=2"))
	s.environment = append(s.environment, "TZ=SUMMER-1DST,0/0,J365/25") // jq 1.6 misreads times under DST
	return s
}

func (s *oldStore) spawn(program string, args ...string) {
	p, err := node.Spawn(s.t.Context(), program, []string{"HOME=" + s.folder}, args...)
	s.check(err)
	s.t.Cleanup(p.Kill)
	s.await(example{typed: "curl " + s.address + "/ping\n"})
}

// send writes 100 points of each agent, with nanoseconds. The agents add RaftMetrics at different times.
func (s *oldStore) send() {
	start := time.Now().Add(-time.Hour).Truncate(time.Second).Add(123_456_789)
	agent := func(line string, switchesAt int, delay time.Duration) {
		var lines []string
		for i := range 100 {
			lines = append(lines, fmt.Sprint(line, " ", start.Add(time.Duration(i)*30*time.Second+delay).UnixNano()))
		}
		s.post(s.old, lines...)
		if switchesAt < len(lines) {
			s.post(s.ours, lines[switchesAt:]...)
		}
	}
	agent("order,shop=north eur=10", 60, 0)
	agent("order,shop=north eur=10", 60, 50*time.Microsecond)
	agent(`order,shop=far\ south,till=2 eur=2.5,note="text"`, 80, 0)
	agent("temperature,room=hall value=20.123456789012345,raw_value=7i", 90, 0)
	agent("door,room=hall value=true", 70, 0)
	agent("door,room=attic value=false", 100, 0)
	agent(`retired\ pump value=3i`, 100, 0)
	// In InfluxDB, a field can change its type with each week's shard.
	for i, value := range []string{"true", "2i", "0.5"} {
		s.post(s.old, fmt.Sprint("valve value=", value, " ", start.AddDate(0, 0, -8*i).UnixNano()))
	}
}

func (s *oldStore) post(c *node.Client, lines ...string) {
	do(s.t, c, http.StatusNoContent, http.MethodPost, "/write?db=telegraf", strings.Join(lines, "\n"))
}

func (s *oldStore) migrate() {
	var steps strings.Builder
	for _, block := range codeBlock.FindAllStringSubmatch(section(s.t, "migration-other", s.heading), -1) {
		if block[2] == "sh" {
			steps.WriteString(block[3])
		}
	}
	s.copyScripts("compare-totals.sh")
	s.write(s.t, "steps.sh",
		strings.NewReplacer("localhost:8086", s.address, "localhost:8428", s.address).Replace(steps.String()))
	f := func(typed, printed string) { s.typeBatch([]example{{typed: typed + "\n", printed: printed}}) }
	importAll := func() {
		f("bash -e steps.sh", "")
		s.follow(section(s.t, "migration-other", "Compare the totals"))
		for name, totals := range map[string]string{
			"order_eur": "300,2250", "temperature": "100,2012.3456789…", "temperature_raw_value": "100,700",
			"door": "200,100", "retired pump": "100,300", "valve": "3,3.5",
		} {
			f("raftmetrics query '"+name+"' --agg count,sum -o csv", "count,sum "+totals)
		}
		f("echo series: $(raftmetrics ls series --metric order_eur -o csv | sed 1d | wc -l)", "series: 2")
	}
	importAll()
	importAll()

	const fails = "; ! sh compare-totals.sh"
	f("raftmetrics rm order_eur --from -40m --to -30m --yes"+fails, "order_eur has … instead of 300 with 2250 …")
	f("raftmetrics rm order_eur --to $(cat cutoff) --yes"+fails, "order_eur has 0 samples …")
	importAll()
	f(`echo '{"name":"order_eur","sum":0.01}' >> totals.json`+fails, "instead of 300 with 2250.01 …")
	f("true > totals.json"+fails, "0 of 0 metrics agree")
	f("sed 's/db=telegraf/db=mistyped/; s/v1.export/mistyped/' steps.sh | bash"+fails, "0 of 0 metrics agree")
}
