package model

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// script is a run: the features that are on, and the steps.
type script struct {
	features []string
	steps    []step
	drawn    bool // from a seed, so -duration cuts it short
}

// step names a row of a table. It draws its arguments from its own seed, so other steps can be removed.
type step struct {
	name string
	seed uint64
	note string // what it did, for the reader
}

// stream returns the random numbers of one row or feature. So a new row leaves the rest of a seed's script alone.
func stream(seed uint64, name string) *rand.Rand {
	hash := fnv.New64a()
	_, _ = fmt.Fprint(hash, seed, name)
	return rand.New(rand.NewPCG(seed, hash.Sum64()))
}

// isOn draws whether a seed has a feature or row, unless a flag decides.
func isOn(random *rand.Rand, name string, percent int) bool {
	isForced := lists(*withFlag, name) || lists(*oftenFlag, name)
	return (random.IntN(100) < percent || isForced) && !lists(*withoutFlag, name)
}

func lists(names, name string) bool { return slices.Contains(strings.Split(names, ","), name) }

// generate returns the script of a seed. It omits a quarter of the rows, so that the others meet more often.
func generate(seed uint64) script {
	s := script{drawn: true, steps: []step{{name: "history", seed: seed}}}
	for _, f := range features {
		if isOn(stream(seed, f.name), f.name, f.percent) {
			s.features = append(s.features, f.name)
		}
	}
	// Each row is a Poisson process whose rate is its weight.
	var chosen []row
	var streams []*rand.Rand
	var due []float64
	for _, r := range rows() {
		if lists(*oftenFlag, r.name) {
			r.weight *= 5
		}
		if random := stream(seed, r.name); isOn(random, r.name, 75) || r.essential {
			chosen = append(chosen, r)
			streams = append(streams, random)
			due = append(due, random.ExpFloat64()/r.weight)
		}
	}
	for len(s.steps) < *stepsFlag {
		i := slices.Index(due, slices.Min(due))
		due[i] += streams[i].ExpFloat64() / chosen[i].weight
		s.steps = append(s.steps, step{name: chosen[i].name, seed: streams[i].Uint64N(1e6)})
	}
	return s
}

func (s script) String() string {
	lines := []string{"features " + strings.Join(s.features, " ")}
	for _, st := range s.steps {
		line := fmt.Sprint(st.name, " ", st.seed)
		if st.note != "" {
			line = fmt.Sprintf("%-26s # %s", line, strings.ReplaceAll(st.note, "\n", " "))
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n") + "\n"
}

func parseScript(text string) (s script, err error) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		switch words := strings.Fields(line); {
		case len(words) == 0:
		case words[0] == "features":
			s.features = words[1:]
		default:
			seed, err := strconv.ParseUint(strings.Join(words[1:], " "), 10, 64)
			if err != nil || rowNamed(words[0]).do == nil {
				return s, fmt.Errorf("%q: want the name of a step and a seed", line)
			}
			s.steps = append(s.steps, step{name: words[0], seed: seed})
		}
	}
	for _, name := range s.features {
		if !slices.ContainsFunc(features, func(f feature) bool { return f.name == name }) {
			return s, fmt.Errorf("unknown feature %q", name)
		}
	}
	return s, nil
}

// shorten removes ever smaller runs of steps as long as the rest still fails.
func shorten(steps []step, fails func([]step) bool) []step {
	for size := len(steps) / 2; size > 0; size = min(size/2, len(steps)) {
		for i := 0; i < len(steps); {
			if rest := slices.Concat(steps[:i], steps[min(i+size, len(steps)):]); fails(rest) {
				steps = rest
			} else {
				i += size
			}
		}
	}
	return steps
}
