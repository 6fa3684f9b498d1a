package rules

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/phase"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// sources are the rules whose results the rules of a group read, directly or through further rules.
type sources struct {
	graph    *graph
	outdated <-chan struct{} // closed once the groups have changed
	// By the index of the reading rule:
	own    [][]int // the indexes of the group's own rules
	others [][]*source
	// readsBack says, for the groups that were awaited, whether they read this group too.
	readsBack  map[rule.Key]bool
	wasAwaited bool // the group has waited for any of them
}

// isReadBy reports whether another group reads results of this one, which has the key own.
func (s *sources) isReadBy(other, own rule.Key) bool {
	reads, isKnown := s.readsBack[other]
	if !isKnown {
		i := slices.IndexFunc(s.graph.groups, func(g rule.Group) bool { return g.Key() == other })
		reads = i >= 0 && s.graph.readsGroup(&s.graph.groups[i], own)
		s.readsBack[other] = reads
	}
	return reads
}

// source is a rule of another group.
type source struct {
	phase.Source
	key    string
	isRead bool // Last is known
}

// ruleRef identifies a rule of a graph.
type ruleRef struct {
	group *rule.Group
	index int
}

// graph finds the rules whose results a rule reads.
type graph struct {
	groups []rule.Group
	inputs func(*rule.Rule) []rule.Input
	direct map[ruleRef][]ruleRef
	parsed map[ruleRef][]rule.Input
}

// sourcesOf returns the rules whose results a rule reads, directly or not.
func (g *graph) sourcesOf(reader ruleRef) (all []ruleRef) {
	seen := map[ruleRef]bool{}
	for queue := []ruleRef{reader}; len(queue) > 0; queue = queue[1:] {
		for _, ref := range g.directSourcesOf(queue[0]) {
			if !seen[ref] {
				seen[ref] = true
				all = append(all, ref)
				queue = append(queue, ref)
			}
		}
	}
	return all
}

func (g *graph) directSourcesOf(reader ruleRef) []ruleRef {
	refs, isKnown := g.direct[reader]
	if isKnown {
		return refs
	}
	inputs := g.inputsOf(reader)
	for i := range g.groups {
		for k := range g.groups[i].Rules {
			writer := &g.groups[i].Rules[k]
			if slices.ContainsFunc(inputs, func(in rule.Input) bool { return mayRead(in, writer) }) {
				refs = append(refs, ruleRef{group: &g.groups[i], index: k})
			}
		}
	}
	g.direct[reader] = refs
	return refs
}

func (g *graph) inputsOf(reader ruleRef) (inputs []rule.Input) {
	inputs, isKnown := g.parsed[reader]
	if !isKnown {
		_ = panics.Catch(func() error { // The rule's evaluation reports it.
			inputs = g.inputs(&reader.group.Rules[reader.index])
			return nil
		})
		g.parsed[reader] = inputs
	}
	return inputs
}

// readsGroup reports whether any rule of a group reads results of the group with a key.
func (g *graph) readsGroup(reader *rule.Group, key rule.Key) bool {
	for i := range reader.Rules {
		if slices.ContainsFunc(g.sourcesOf(ruleRef{reader, i}), func(r ruleRef) bool { return r.group.Key() == key }) {
			return true
		}
	}
	return false
}

// mayRead reports whether an input may select series that a rule writes. The rule's labels count too, since generated
// groups often share the names of their results.
func mayRead(in rule.Input, r *rule.Rule) bool {
	selects := func(name string) bool {
		if in.Metric.IsZero() {
			return in.Names.MatchFunc(func(string) (string, bool) { return name, true })
		}
		return in.Metric.String() == name
	}
	if r.Record != "" && !selects(r.Record) {
		return false
	}
	if r.Record == "" && !selects(alertsName) && !selects(forStateName) {
		return false
	}
	for i, m := range in.Tags.List() {
		value, isStatic := r.Labels[m.Key]
		if r.Record == "" && m.Key == "alertname" {
			value = r.Alert
			isStatic = true
		}
		if isStatic && !strings.Contains(value, "{{") && !in.Tags.MatchValue(i, value, value != "") {
			return false
		}
	}
	return true
}

// currentSources returns the sources of the group's rules, and finds them again if the groups have changed.
func (gr *groupRunner) currentSources() *sources {
	select {
	case <-gr.sources.outdated:
		gr.sources = sources{}
	default:
	}
	if gr.sources.graph == nil {
		gr.sources = gr.findSources()
	}
	return &gr.sources
}

// newGraph returns the graph of all groups, this one in it, and a channel that is closed once the groups have changed.
func (gr *groupRunner) newGraph() (_ *graph, own *rule.Group, changed <-chan struct{}) {
	groups, changed := gr.config.Registry.Groups()
	// The registry may have another version of the group than the plan.
	groups = append(slices.DeleteFunc(groups, func(g rule.Group) bool { return g.Key() == gr.key }), gr.plan.group)
	return &graph{
		groups: groups, inputs: gr.config.Engine.Inputs, direct: map[ruleRef][]ruleRef{},
		parsed: map[ruleRef][]rule.Input{},
	}, &groups[len(groups)-1], changed
}

func (gr *groupRunner) findSources() sources {
	graph, own, changed := gr.newGraph()
	s := sources{
		graph: graph, outdated: changed, readsBack: map[rule.Key]bool{},
		own: make([][]int, len(gr.plan.keys)), others: make([][]*source, len(gr.plan.keys)),
	}
	known, keys := map[ruleRef]*source{}, map[*rule.Group][]string{}
	for i := range gr.plan.keys {
		for _, ref := range s.graph.sourcesOf(ruleRef{own, i}) {
			if ref.group == own {
				s.own[i] = append(s.own[i], ref.index)
				continue
			}
			if keys[ref.group] == nil {
				keys[ref.group] = ref.group.RuleKeys()
			}
			if known[ref] == nil {
				known[ref] = &source{Source: phase.Source{Group: ref.group}, key: keys[ref.group][ref.index]}
			}
			known[ref].IsPushed = known[ref].IsPushed || gr.survey.dependenceOf(i) != independent
			s.others[i] = append(s.others[i], known[ref])
		}
	}
	return s
}

// readSources returns the distinct sources of the rules with these indexes. It updates those that may be behind the
// evaluation at a time.
func (gr *groupRunner) readSources(ctx context.Context, rules []int, at, now time.Time) ([]*phase.Source, error) {
	var list []*phase.Source
	seen, stored := map[*source]bool{}, map[*rule.Group]storedResults{}
	for _, i := range rules {
		for _, s := range gr.currentSources().others[i] {
			if seen[s] {
				continue
			}
			seen[s] = true
			list = append(list, &s.Source)
			if s.isRead && !s.IsBehind(at, now) {
				continue
			}
			results, isKnown := stored[s.Group]
			if !isKnown {
				var err error
				if results, err = gr.storedResultsOf(ctx, s.Group.Key(), now); err != nil {
					return nil, err
				}
				stored[s.Group] = results
			}
			s.Last = results.journal
			if last, isAhead := results.ahead[s.key]; isAhead {
				s.Last = last
			}
			s.isRead = true
		}
	}
	return list, nil
}

// storedResults says up to which evaluation the results of a group are stored.
type storedResults struct {
	journal time.Time
	ahead   map[string]time.Time // by rule key, for the rules that are ahead of the journal
}

func (e *Evaluator) storedResultsOf(ctx context.Context, key rule.Key, now time.Time) (r storedResults, err error) {
	if r.journal, err = e.lastEvaluation(ctx, key, now); err != nil || !r.journal.Before(now) || r.journal.IsZero() {
		return r, err
	}
	r.ahead = map[string]time.Time{}
	from, to := metric.Timestamp(r.journal.UnixMicro()), metric.Timestamp(now.UnixMicro())
	err = e.read(ctx, aheadTagsOf(key), rule.StateName, true, from, to, func(s rawdata.Series) {
		ruleKey, _ := s.Series.Tags().Get(ruleTag)
		at, _ := newestOf(s)
		r.ahead[ruleKey] = at.Time()
	})
	return r, err
}
