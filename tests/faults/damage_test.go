package faults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// repairDuration is how long a damaged cluster gets to do harm by its repairs.
const repairDuration = 8 * time.Second

// damage says where bits are flipped, and what must hold then.
type damage struct {
	name    string
	fixture *fixture
	only    string // if set, part of the names of all files that are damaged
	copies  int    // how many nodes are damaged
	check   func(*rig, context.Context, state) error
}

var damages = []damage{
	{name: "damage-all", fixture: wholeCluster, copies: 3, check: (*rig).checkLastCopy},
	{name: "damage-one", fixture: wholeCluster, copies: 1, check: (*rig).checkHealing},
	{name: "damage-single", fixture: singleNode, copies: 1, check: (*rig).checkLastCopy},
	{name: "damage-backup", fixture: backupOnly, copies: 1, check: (*rig).checkDamagedBackup},
}

// discover returns a point for each kind of file that has content, and several for large files.
func (d damage) discover(_ context.Context, r *rig) ([]point, error) {
	var points []point
	for kind, paths := range newestFiles(r.prepared.image) {
		if !strings.Contains(kind, d.only) {
			continue
		}
		parts := 1
		if len(r.prepared.image[paths[0]]) > 4*pageBytes {
			parts = min(2+*depth, 16)
		}
		for part := range parts {
			name := fmt.Sprintf("flip:%s:%dof%d", kind, part+1, parts)
			points = append(points, point{name: name, try: func(r *rig, ctx context.Context) error {
				random := r.randomFor(d.name + name)
				s := state{maps.Clone(r.prepared.image), r.prepared.ledger}
				paths := newestFiles(s.image)[kind]
				if len(paths) == 0 {
					return errNotReached
				}
				for _, i := range random.Perm(len(paths))[:min(d.copies, len(paths))] {
					at := s.image.flip(paths[i], (float64(part)+random.Float64())/float64(parts), random)
					fmt.Fprintf(&r.logs, "== flipped a bit of %s at %d of %d\n", paths[i], at, len(s.image[paths[i]]))
				}
				return d.check(r, ctx, s)
			}})
		}
	}
	return points, nil
}

// newestFiles returns, by kind, each node's newest file that has content.
func newestFiles(m image) map[string][]string {
	files := map[string][]string{}
	for _, path := range m.paths() {
		if len(bytes.TrimLeft(m[path], "\x00")) == 0 {
			continue
		}
		dir := path[:strings.Index(path, "/")+1]
		kind := kindOf(path[len(dir):])
		others := slices.DeleteFunc(files[kind], func(older string) bool { return strings.HasPrefix(older, dir) })
		files[kind] = append(others, path)
	}
	return files
}

// flip flips a bit at a position from 0 to 1, and returns its offset. Zero bytes do not count, since most are padding.
func (m image) flip(path string, position float64, random *rand.Rand) int {
	var offsets []int
	for at, b := range m[path] {
		if b != 0 {
			offsets = append(offsets, at)
		}
	}
	at := offsets[int(position*float64(len(offsets)))]
	m[path] = bytes.Clone(m[path])
	m[path][at] ^= 1 << random.IntN(8)
	return at
}

// checkHealing requires that a cluster with one damaged node becomes whole without an operator.
func (r *rig) checkHealing(ctx context.Context, damaged state) error {
	if err := r.run(ctx, load(damaged)); err != nil {
		return err
	}
	r.restarts = 1
	return r.run(ctx, (*rig).serveAll, retry(write(finalBatch)), retry((*rig).flush), (*rig).serveAll)
}

// checkDamagedBackup requires that a restore fails or has everything.
func (r *rig) checkDamagedBackup(ctx context.Context, damaged state) error {
	if err := r.run(ctx, load(damaged)); err != nil {
		return err
	}
	if err := r.restore(ctx); err != nil {
		return onlyViolation(err)
	}
	return r.serveAll(ctx)
}

// checkLastCopy starts nodes twice that have no sound replica. They must report what they cannot serve, and leave all
// that recover could get before.
func (r *rig) checkLastCopy(ctx context.Context, damaged state) error {
	if err := r.run(ctx, load(damaged), (*rig).runDamaged, (*rig).kill, (*rig).runDamaged); err != nil {
		return err
	}
	left, err := r.save(ctx)
	if err != nil {
		return err
	}
	after, err := r.recoverSamples(ctx, left)
	if err != nil || damaged.ledger.checkSamples(after) == nil {
		return err
	}
	damaged.ledger = left.ledger
	before, err := r.recoverSamples(ctx, damaged)
	for s := range before {
		if !after[s] {
			return violation("recover got %d samples before the nodes started, and now %d: batch %d lost some",
				len(before), len(after), s.batch())
		}
	}
	return err
}

// runDamaged starts the nodes, and waits until they serve everything or report a problem.
func (r *rig) runDamaged(ctx context.Context) error {
	if err := r.launch(ctx); err != nil {
		return err
	}
	began := time.Now()
	return r.run(ctx, retry(func(r *rig, ctx context.Context) error {
		err := r.readDamaged(ctx)
		if err == nil || errors.Is(err, errViolation) {
			return err
		}
		if time.Since(began) < repairDuration || !r.healthMatches(ctx, damageReport) {
			return fmt.Errorf("/health reports no damage: %w", err)
		}
		return nil
	}).orExit())
}

// orExit returns a step that goes on without the nodes that exit, if they name the damage.
func (s step) orExit() step {
	return func(r *rig, ctx context.Context) error {
		for { // Each round has one node less.
			err := s(r, ctx)
			if !errors.Is(err, errExited) || !damageReport.MatchString(strings.ReplaceAll(err.Error(), r.root, "")) {
				return err
			}
		}
	}
}

var (
	damageReport = regexp.MustCompile(`(?i)corrupt|damaged|unreadable|quarantine|lacks`)
	tailReport   = regexp.MustCompile(`log_tail_discarded`)
)

// readDamaged is read, but allows the loss of the log's last record if /health reports it: nothing can tell damage
// there from a torn write.
func (r *rig) readDamaged(ctx context.Context) error {
	err := r.read(ctx)
	if !errors.Is(err, errViolation) {
		return err
	}
	unreported := fleet.Await(ctx, repairDuration, func(ctx context.Context) error {
		if r.healthMatches(ctx, tailReport) {
			return nil
		}
		return err
	})
	if unreported != nil {
		return err
	}
	r.mu.Lock()
	r.mu.ledger.batches[tailBatch] = unknown
	r.mu.Unlock()
	return r.read(ctx)
}

func (r *rig) healthMatches(ctx context.Context, report *regexp.Regexp) bool {
	return slices.ContainsFunc(r.fleet.Nodes, func(n *fleet.Node) bool {
		if n.Process == nil {
			return false
		}
		response, err := n.Client.Do(ctx, http.MethodGet, "/health", "")
		return err == nil && report.MatchString(response.Body)
	})
}

// recoverSamples returns the samples that recover gets from a state. It must report if some are missing.
func (r *rig) recoverSamples(ctx context.Context, s state) (found map[sample]bool, err error) {
	target, err := newRig(ctx, r.path("recovered"), 1)
	if err != nil {
		return nil, err
	}
	defer target.close()
	if err := errors.Join(r.run(ctx, load(s)), os.Mkdir(target.root, 0o700)); err != nil {
		return nil, err
	}
	args := []string{"recover", "--allow-missing-shards", "--to", target.first().Dir}
	for _, n := range r.fleet.Nodes {
		args = append(args, "--from", n.Dir)
	}
	output, err := r.command(ctx, args...)
	if err != nil {
		return nil, onlyViolation(err)
	}
	err = target.run(ctx, (*rig).start, retry(func(r *rig, ctx context.Context) (err error) {
		found, err = export(ctx, r.first().Client)
		return err
	}))
	if err != nil {
		return nil, fmt.Errorf("the recovered node: %w", err)
	}
	if err := s.ledger.checkSamples(found); err != nil && !damageReport.MatchString(output) {
		return nil, fmt.Errorf("recover reports no damage: %w", err)
	}
	return found, nil
}
