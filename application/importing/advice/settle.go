package advice

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// trialsMax bounds how often the files are read to complete the choices of one stop.
const trialsMax = 40

// settle reads the files with each choice, and combines it with the choices of the stops that it runs into. A choice
// that ends in another error loses its flags, and names that error instead.
func (s *situation) settle(ctx context.Context, choices ...guess.Choice) (settled []guess.Choice) {
	open := slices.Clone(choices)
	for trials := 0; len(open) > 0; trials++ {
		c := open[0]
		open = open[1:]
		var err error
		switch {
		case c.Sets("metric") && len(s.Files) > 1: // Their series would become one.
			settled = append(settled, guess.Choice{
				Meaning: "name the metric with --metric; --tag 'file={file}' keeps the series of the files apart",
			})
			continue
		case trials < trialsMax:
			err = s.input.Try(ctx, c, nil)
		}
		if further := combine(c, err); len(further) > 0 {
			open = append(further, open...)
			continue
		}
		if err != nil {
			c = guess.Choice{Meaning: c.Meaning + ", correct or remove this first: " + err.Error()}
		}
		settled = append(settled, c)
	}
	return settled
}

// combine adds to a choice each choice of the stop that it has run into.
func combine(c guess.Choice, err error) (combined []guess.Choice) {
	d, is := errors.AsType[*guess.DoubtError](err)
	if !is {
		return nil
	}
	for _, next := range d.Choices {
		isNew := slices.ContainsFunc(
			next.Decides,
			func(doubt string) bool { return !slices.Contains(c.Decides, doubt) },
		)
		if both := c.With(next.Flags...); isNew || !reflect.DeepEqual(both, c) {
			both = both.Deciding(next.Decides...)
			both.Meaning += ", and " + next.Meaning
			combined = append(combined, both)
		}
	}
	return combined
}
