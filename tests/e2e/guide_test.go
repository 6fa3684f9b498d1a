package e2e

import (
	"context"
	"errors"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

var (
	// startsServer matches a command that runs until it is stopped.
	startsServer = regexp.MustCompile(`(^|\s)raftmetrics( serve.*)?\n$| &\n$`)
	inBackground = regexp.MustCompile(` 2> \S+ &\n$`)
	setsVariable = regexp.MustCompile(`^export |^\w+=("[^"]*"|\$\(.*\))\n$`)
	// observes matches the commands that a reader repeats until the cluster has reached the documented state.
	observes = regexp.MustCompile(
		`raftmetrics (status|tokens|targets|alerts|verify|archive status|node ls)\n$|/(health|readyz|cluster/key)\n$`)
)

// reader follows tutorials and how-to guides, in which servers start and stop between the other commands.
type reader struct {
	*machine
	t        *testing.T
	same     func(printed, said string) bool
	servers  map[string]*node.Process // by port
	jobs     []*node.Process          // in the order in which the shell numbers them
	starting []*node.Process
}

func newReader(t *testing.T) *reader {
	t.Helper()
	m := newMachine(t)
	m.environment = append(m.environment, "BIND_ADDR=127.0.0.1", "AUTH=Authorization: Bearer "+node.Token)
	return &reader{machine: m, t: t, same: shows, servers: map[string]*node.Process{}}
}

// cutSection returns the section of a page that has this second-level heading, and the page without it.
func cutSection(t *testing.T, page, heading string) (section, rest string) {
	t.Helper()
	before, after, found := strings.Cut(page, "\n## "+heading+"\n")
	if !found {
		t.Fatalf("no section %q", heading)
	}
	section, after, _ = strings.Cut(after, "\n## ")
	return section, before + "\n## " + after
}

// follow types the examples of a text, and ends the test at the first step that fails.
func (r *reader) follow(text string) {
	r.t.Helper()
	steps := slices.DeleteFunc(examples(text), example.runsElsewhere)
	if len(steps) == 0 {
		r.t.Fatalf("no example in\n%s", text)
	}
	var batch []example
	flush := func() {
		r.typeBatch(batch)
		batch = nil
	}
	for _, e := range steps {
		switch {
		case startsServer.MatchString(e.typed):
			flush()
			r.startServer(e.typed)
		case setsVariable.MatchString(e.typed):
			flush()
			r.setVariables(e.typed)
		case strings.HasPrefix(e.typed, "kill "):
			flush()
			r.killJobs(e.typed)
		case observes.MatchString(e.typed):
			flush()
			r.await(e)
		default:
			batch = append(batch, e)
		}
	}
	flush()
}

// copyScripts copies scripts of the folder deploy to where the reader types.
func (r *reader) copyScripts(names ...string) {
	for _, name := range names {
		r.write(r.t, name, readPage(r.t, "deploy/"+name))
	}
}

func (r *reader) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *reader) typeBatch(batch []example) {
	if len(batch) == 0 {
		return
	}
	if !strings.HasPrefix(batch[0].typed, "raftmetrics node add ") { // without which the new node never gets ready
		r.awaitServers()
	}
	r.check(r.try(r.t.Context(), r.t, batch, r.same))
}

// startServer starts a server in place of the one on its port.
func (r *reader) startServer(typed string) {
	port := r.portOf(typed)
	if old := r.servers[port]; old != nil {
		old.Kill()
	}
	p := r.serve(r.t, example{typed: inBackground.ReplaceAllString(typed, "\n")})
	r.servers[port] = p
	r.jobs = append(r.jobs, p)
	if strings.Contains(typed, "raftmetrics") {
		r.starting = append(r.starting, p)
	}
}

func (r *reader) awaitServers() {
	for _, p := range r.starting {
		r.check(p.AwaitReady(r.t.Context()))
	}
	r.starting = nil
}

func (r *reader) setVariables(typed string) {
	shell := exec.CommandContext(r.t.Context(), "sh", "-eac", r.ports.Replace(typed)+"env")
	shell.Dir, shell.Env = r.folder, r.environment
	out, err := shell.Output()
	r.check(err)
	r.environment = strings.Split(strings.TrimSpace(string(out)), "\n")
}

// killJobs stands in for the shell's kill. As there, the number of the last job becomes free again.
func (r *reader) killJobs(typed string) {
	for _, job := range strings.Split(typed, "%")[1:] {
		number, err := strconv.Atoi(strings.TrimSpace(job))
		r.check(err)
		r.jobs[number-1].Kill()
		if number == len(r.jobs) {
			r.jobs = r.jobs[:number-1]
		}
	}
}

func (r *reader) killServers() {
	for _, p := range r.servers {
		p.Kill()
	}
}

func (r *reader) await(e example) {
	r.awaitServers()
	r.check(fleet.Await(r.t.Context(), 2*time.Minute, func(ctx context.Context) error {
		if err := r.try(ctx, r.t, []example{e}, r.same); err != nil {
			return errors.Join(err, fleet.Pause(ctx, time.Second)) // each attempt starts several processes
		}
		return nil
	}))
}
