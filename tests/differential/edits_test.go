package differential

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// edit changes one job, its targets or their exporters.
type edit func(w *world, j *job)

// edits are equally likely, so some are listed twice.
var edits = []edit{
	(*world).replaceJob, (*world).renameJob, (*world).moveJob, (*world).switchDiscovery,
	(*world).addTarget, (*world).removeTarget,
	onTargets(changeAddress), onTargets(changeAddress),
	onTargets(changeMode), onTargets(changeMode), onTargets(changeItems), onTargets(changeItems),
	label("env", "test", "prod"), label("env", "test", "prod"), label("instance", "shared"),
	onTargets(changeTiming), onTargets(changeTiming),
	setting("scrape_interval", "1s", "2s"),
	setting("scrape_timeout", shortTimeout, "1s"),
	setting("sample_limit", "4", "5"),
	setting("label_limit", "5"),
	setting("target_limit", "2"),
	setting("body_size_limit", "85B"),
	setting("honor_labels", "true"),
	setting("extra_scrape_metrics", "true"),
	setting("params", "{module: [a]}", "{module: [b]}"),
	setting("relabel_configs",
		"[{target_label: zone, replacement: a}]",
		"[{source_labels: [source], regex: '.*[02468]', action: drop}]",
		"[{source_labels: [__address__], target_label: instance}]"),
	setting("metric_relabel_configs",
		"[{target_label: tier, replacement: a}]",
		"[{source_labels: [__name__], regex: item, action: drop}]",
		"[{regex: instance|env, action: labeldrop}]"),
}

// rules has the versions of each rule.
var rules = [][]string{
	{"alert: Down\n    expr: up == 0", "alert: Down\n    expr: up == 0\n    labels: {severity: page}"},
	{"alert: Item\n    expr: item > 2", "alert: Item\n    expr: item == 1\n    for: 2s"},
	{"record: total\n    expr: sum by (job) (sessions)", "record: total\n    expr: sum by (env) (sessions)"},
}

func pick[T any](w *world, among ...T) T { return among[w.rand.IntN(len(among))] }

func (w *world) oneIn(n int) bool { return w.rand.IntN(n) == 0 }

// another returns one of values or "", but not current.
func (w *world) another(current string, values []string) string {
	return pick(w, slices.DeleteFunc(append([]string{""}, values...), func(v string) bool { return v == current })...)
}

func (w *world) newName(prefix string) string {
	w.names++
	return fmt.Sprint(prefix, w.names)
}

func setting(key string, values ...string) edit {
	return func(w *world, j *job) {
		j.settings[key] = w.another(j.settings[key], values)
		w.notef("%s has %s: %q", j.name, key, j.settings[key])
	}
}

// onTargets changes most targets of a job.
func onTargets(change func(*world, *target)) edit {
	return func(w *world, j *job) {
		for _, t := range j.targets {
			if !w.oneIn(4) {
				change(w, t)
			}
		}
	}
}

func label(name string, values ...string) edit {
	return onTargets(func(w *world, t *target) {
		t.labels[name] = w.another(t.labels[name], values)
		w.notef("%s has %s=%q", t.name, name, t.labels[name])
	})
}

func changeAddress(w *world, t *target) {
	t.address = (t.address + 1) % len(w.addresses)
	w.notef("%s has a new address", t.name)
}

func changeMode(w *world, t *target) {
	t.mode = pick(w, modes...)
	w.notef("%s is %s", t.name, t.mode)
}

func changeItems(w *world, t *target) {
	t.items = w.rand.UintN(16)
	w.notef("%s has the items %04b", t.name, t.items)
}

func changeTiming(w *world, t *target) {
	interval := pick(w, "1s", "2s")
	timeout := pick(w, shortTimeout, interval)
	t.labels["__scrape_interval__"] = interval
	t.labels["__scrape_timeout__"] = timeout
	w.notef("%s has the interval %s and the timeout %s", t.name, interval, timeout)
}

func (w *world) replaceJob(j *job) {
	name := w.newName("job")
	w.notef("%s replaces %q", name, j.name)
	*j = job{name: name, included: w.oneIn(3), discovered: w.oneIn(2), settings: map[string]string{}}
	for range 2 + w.rand.IntN(2) {
		w.addTarget(j)
	}
}

func (w *world) renameJob(j *job) {
	name := w.newName("job")
	w.notef("%s is renamed to %s", j.name, name)
	j.name = name
}

func (w *world) moveJob(j *job) {
	j.included = !j.included
	w.notef("%s is included: %v", j.name, j.included)
}

func (w *world) switchDiscovery(j *job) {
	j.discovered = !j.discovered
	w.notef("%s is discovered: %v", j.name, j.discovered)
}

func (w *world) addTarget(j *job) {
	t := &target{name: w.newName("app"), labels: map[string]string{}}
	t.behavior = behavior{mode: pick(w, "sound", "sound", "erratic", pick(w, modes...)), items: w.rand.UintN(16)}
	j.targets = append(j.targets, t)
	w.notef("%s gains %s (%s)", j.name, t.name, t.mode)
}

func (w *world) removeTarget(j *job) {
	if len(j.targets) > 0 {
		w.notef("%s loses %s", j.name, j.targets[0].name)
		j.targets = j.targets[1:]
	}
}

// editRules gives each rule a version and a file, or removes it.
func (w *world) editRules() {
	w.rules = [2][]string{}
	for _, versions := range rules {
		if file := w.rand.IntN(len(w.rules)); !w.oneIn(4) {
			w.rules[file] = append(w.rules[file], pick(w, versions...))
		}
	}
	w.notef("the rules are %q", w.rules)
}

var keyAtStart = regexp.MustCompile(`(?m)^( *)(- )?(\w+):`)

// mistype returns a file with a slip in one key. Some slips leave it valid.
func (w *world) mistype(text string) string {
	at := pick(w, keyAtStart.FindAllStringIndex(text, -1)...)
	start := text[at[0]:at[1]]
	parts := keyAtStart.FindStringSubmatch(start)
	indent, dash, key := parts[1], parts[2], parts[3]
	i := w.rand.IntN(len(key) - 1)
	outer := strings.TrimPrefix(indent, "  ")
	slips := []string{
		"  " + start,
		outer + dash + key + ":",
		outer + "- " + key + ":",
		strings.Replace(start, "-", " ", 1),
		indent + dash + key[:i+1] + key[i+2:] + ":",
		indent + dash + key[:i] + key[i+1:i+2] + key[i:i+1] + key[i+2:] + ":",
	}
	slip := pick(w, slices.DeleteFunc(slips, func(s string) bool { return s == start })...)
	w.notef("line %d has %q for %q", 1+strings.Count(text[:at[0]], "\n"), slip, start)
	return text[:at[0]] + slip + text[at[1]:]
}
