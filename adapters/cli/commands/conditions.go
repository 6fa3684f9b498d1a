package commands

import (
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/format/condition"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func (c *factory) addTagFlag(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&c.flags.tags, "tag", nil,
		"only series with this `key=value` tag; repeat a key to match any of its values")
	cli.CompleteFlag(cmd, "tag", c.completeTags())
}

// addTags adds the parameters for --tag to a query. It takes only equality, so that no typo can widen a deletion.
func (s *session) addTags(query url.Values) error {
	for _, tag := range s.flags.tags {
		if c, err := condition.Parse("--tag", tag); err != nil || c.Op != metric.MatchAnyOf {
			return fault.Field("--tag", "is "+tag, "key=value; only `raftmetrics query` takes other operators")
		}
		addEquality(query, tag)
	}
	return nil
}

// addEquality adds key=value as it was given, with its spaces.
func addEquality(query url.Values, tag string) {
	key, value, _ := strings.Cut(tag, "=")
	query.Add("tag."+key, value)
}

// addConditions adds the parameters for --tag and --where to a query of /aggregate.
func (s *session) addConditions(query url.Values, where []string) error {
	hasShare := slices.ContainsFunc(aggregations(query), func(name string) bool {
		return strings.TrimSpace(name) == aggregate.Share.String()
	})
	for _, tag := range s.flags.tags {
		c, err := condition.Parse("--tag", tag)
		switch {
		case err != nil:
			return err
		case c.Op == metric.MatchAnyOf:
			addEquality(query, tag)
		case c.Op == metric.MatchNoneOf:
			query.Add("not."+c.Key, c.Text)
		case c.Op == metric.MatchPattern && !query.Has("match."+c.Key):
			query.Add("match."+c.Key, c.Text)
		case hasShare: // In where, it would narrow the part, and not the whole.
			return fault.Field("--tag", "is "+fault.Quote(tag),
				"=, != or one =~ for a tag, which select the whole of a share; the part goes into --where")
		default:
			query.Add("where", tag)
		}
	}
	for _, text := range where {
		if strings.IndexAny(strings.TrimSpace(text), "<>=!") == 0 {
			text = "value" + text
		}
		query.Add("where", text)
	}
	return nil
}
