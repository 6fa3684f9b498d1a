package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// workstation types the procedures for packaged nodes. Each machine is a directory and a loopback address. The scripts
// in testdata/machine stand in for ssh, sudo and the package, and ServeHTTP for systemd; tests/package has real ones.
// A package is a file with the path of its program.
type workstation struct {
	*machine
	t       *testing.T
	network string // stands for "10.0.0."
	names   *strings.Replacer
	inbox   *inbox
	same    func(printed, said string) bool

	mu struct {
		sync.Mutex
		services map[string]*node.Process // by address
		started  []*node.Process          // including those that have ended
		flags    []string                 // of every node
	}
}

const machinesMax = 8

func newWorkstation(t *testing.T, program string) *workstation {
	t.Helper()
	w := &workstation{
		machine: newMachine(t), t: t, inbox: newInbox(t), same: shows,
		network: fmt.Sprintf("127.%d.%d.", 1+rand.IntN(250), rand.IntN(250)),
	}
	w.mu.services = map[string]*node.Process{}
	w.names = strings.NewReplacer("http://10.0.0.100:9000", w.inbox.url, "10.0.0.", w.network, ":8080", ":"+w.port,
		"/etc/raftmetrics", "etc/raftmetrics", "/var/lib/raftmetrics", "var/lib/raftmetrics",
		"/var/backups/raftmetrics", w.folder+"/backups", "group_wait: 10s", "group_wait: 0s",
		"8 of 8 shards", "2 of 2 shards", "8 shards", "2 shards", "  8  …", "  2  …")
	for number := 1; number <= machinesMax; number++ {
		w.check(os.MkdirAll(w.path(number, "var/lib"), 0o700))
	}
	t.Cleanup(w.powerOff)
	systemd := httptest.NewServer(w)
	t.Cleanup(systemd.Close)
	standIns, err := filepath.Abs("testdata/machine")
	w.check(err)
	w.environment = append(w.environment, "PATH="+standIns+":"+w.folder+"/bin:"+os.Getenv("PATH"),
		"MACHINES="+w.folder+"/machines", "FIRST_MACHINE="+w.host(1), "INIT="+systemd.URL)
	w.write(t, "machines.sh", w.names.Replace(readPage(t, "deploy/machines.sh")))
	w.write(t, "raftmetrics.deb", cmp.Or(program, nodetest.Binary()))
	w.write(t, "session", "")
	return w
}

func (w *workstation) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *workstation) host(number int) string { return fmt.Sprint(w.network, number) }

// path returns where a machine has a file.
func (w *workstation) path(number int, name string) string {
	return filepath.Join(w.folder, "machines", w.host(number), name)
}

func (w *workstation) read(name string) string {
	content, err := os.ReadFile(filepath.Join(w.folder, name))
	w.check(err)
	return strings.TrimSpace(string(content))
}

func (w *workstation) service(number int) *node.Process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.services[w.host(number)]
}

func (w *workstation) powerOff() {
	for number := 1; number <= machinesMax; number++ {
		if p := w.service(number); p != nil {
			p.Kill()
			if w.t.Failed() {
				w.t.Logf("the log of machine %d:\n%s", number, p.Log())
			}
		}
	}
}

// ServeHTTP carries out a systemctl command.
func (w *workstation) ServeHTTP(response http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	host := r.URL.Path[1:]
	var err error
	//nolint:contextcheck // a service outlives the request that starts it
	switch command := strings.TrimSuffix(r.FormValue("command"), " raftmetrics"); command {
	case "mask --runtime", "unmask --runtime":
	case "install":
		if w.isRunning(host) {
			err = errors.Join(w.stopService(host), w.startService(host))
		}
	case "is-active --quiet":
		if !w.isRunning(host) {
			http.Error(response, "", http.StatusNotFound)
		}
	case "log":
		if p := w.mu.services[host]; p != nil {
			_, err = io.WriteString(response, p.Log())
		}
	case "start", "enable --now":
		err = w.startService(host)
	case "stop", "disable --now":
		err = w.stopService(host)
	case "restart":
		err = errors.Join(w.stopService(host), w.startService(host))
	default:
		err = fmt.Errorf("unknown command %q", command)
	}
	if err != nil {
		http.Error(response, err.Error(), http.StatusInternalServerError)
	}
}

func (w *workstation) isRunning(host string) bool {
	p := w.mu.services[host]
	if p == nil {
		return false
	}
	select {
	case <-p.Exited():
		return false
	default:
		return true
	}
}

func (w *workstation) stopService(host string) (err error) {
	if w.isRunning(host) {
		_, err = w.mu.services[host].Stop()
	}
	return err
}

// startService returns once the node listens.
func (w *workstation) startService(host string) error {
	if w.isRunning(host) {
		return nil
	}
	environment := []string{
		"CONFIG_FILE=etc/raftmetrics/raftmetrics.conf", "PORT=" + w.port, "DUCKDB_THREADS=1",
		"RAFTMETRICS_TEST_BACKUP_EVERY=10s", "RAFTMETRICS_TEST_SEAL_BYTES=262144",
	}
	root := filepath.Join(w.folder, "machines", host)
	options, err := os.ReadFile(root + "/etc/raftmetrics/raftmetrics.conf")
	if err != nil {
		return err
	}
	if !strings.Contains(string(options), "\nSHARDS=") {
		environment = append(environment, "SHARDS=2")
	}
	args := append([]string{"--chdir", root, root + "/usr/bin/raftmetrics"}, w.mu.flags...)
	p, err := node.Spawn(w.t.Context(), "env", environment, args...)
	if err != nil {
		return err
	}
	w.mu.services[host] = p
	w.mu.started = append(w.mu.started, p)
	return fleet.Await(w.t.Context(), listeningMax, func(context.Context) error {
		conn, err := net.Dial("tcp", net.JoinHostPort(host, w.port))
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// section returns the text below a heading of a page in docs, up to the next heading.
func section(t *testing.T, page, heading string) string {
	t.Helper()
	_, text, found := strings.Cut(readPage(t, "docs/"+page+".md"), "# "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, heading)
	}
	text, _, _ = strings.Cut(text, "\n##")
	return text
}

var codeBlock = regexp.MustCompile("(?ms)^( *)```(\\w+)\n(.*?)^ *```")

// stepsOf is like examples, but also returns each bash block as one step, with a following text block as its output.
func stepsOf(text string) (steps []example) {
	for _, block := range codeBlock.FindAllStringSubmatch(text, -1) {
		content := regexp.MustCompile("(?m)^"+block[1]).ReplaceAllString(block[3], "")
		switch block[2] {
		case "bash":
			steps = append(steps, example{typed: content})
		case "text":
			steps[len(steps)-1].printed = content
		default:
			steps = append(steps, examples(block[0])...)
		}
	}
	return steps
}

// follow types the steps below the headings of a page.
func (w *workstation) follow(page string, headings ...string) {
	w.t.Helper()
	for _, heading := range headings {
		w.followText(section(w.t, page, heading))
	}
}

func (w *workstation) followText(text string) {
	w.t.Helper()
	steps := stepsOf(text)
	if len(steps) == 0 {
		w.t.Fatalf("nothing can be typed in\n%s", text)
	}
	for _, e := range steps {
		w.typeStep(e)
	}
}

// typeStep repeats a step that only observes, and types any other once.
func (w *workstation) typeStep(e example) {
	w.t.Helper()
	if observes.MatchString(strings.ReplaceAll(e.typed, " -o table", "")) {
		w.await(e.typed, e.printed)
		return
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), 3*time.Minute)
	defer cancel()
	w.check(w.attempt(ctx, e))
}

func (w *workstation) run(commands string) {
	w.t.Helper()
	w.typeStep(example{typed: commands})
}

func (w *workstation) await(commands, printed string) {
	w.t.Helper()
	w.eventually(func(ctx context.Context) error { return w.attempt(ctx, example{typed: commands, printed: printed}) })
}

func (w *workstation) eventually(holds func(context.Context) error) {
	w.t.Helper()
	w.check(fleet.Await(w.t.Context(), 2*time.Minute, func(ctx context.Context) error {
		if err := holds(ctx); err != nil {
			return errors.Join(err, fleet.Pause(ctx, time.Second/2)) // an attempt may start several processes
		}
		return nil
	}))
}

// attempt runs a step in Bash, with the variables, functions and umask that the earlier ones have left.
func (w *workstation) attempt(ctx context.Context, e example) error {
	const session = "set -ea\nsource session\ntrap '{ export -p; declare -f; umask -p; } > session' EXIT\n"
	commands := w.names.Replace(strings.ReplaceAll(e.typed, "/srv", w.folder))
	if confirmation.MatchString(e.printed) {
		commands = strings.TrimSpace(commands) + " --yes\n"
	}
	w.write(w.t, "step.sh", session+commands)
	step := example{typed: "bash step.sh\n", printed: w.names.Replace(e.printed)}
	if err := w.try(ctx, w.t, []example{step}, w.same); err != nil {
		return fmt.Errorf("%s\n%w", e.typed, err)
	}
	return nil
}
