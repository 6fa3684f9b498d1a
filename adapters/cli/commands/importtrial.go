package commands

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"reflect"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// trialsMax bounds how often the files are read to complete the choices of one stop or warning.
const trialsMax = 40

// settle reads the files with each choice, and combines it with the choices of the stops that it runs into. A choice
// that ends in another error loses its flags, and names that error instead.
func (f *fileRows) settle(ctx context.Context, choices []guess.Choice) (settled []guess.Choice) {
	open := slices.Clone(choices)
	for trials := 0; len(open) > 0; trials++ {
		c := open[0]
		open = open[1:]
		var err error
		switch {
		case c.Sets("metric") && len(f.paths) > 1: // Their series would become one.
			settled = append(settled, guess.Choice{
				Meaning: "name the metric with --metric; --tag 'file={file}' keeps the series of the files apart",
			})
			continue
		case trials < trialsMax && f.isRereadable():
			err = f.Try(ctx, c)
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
		if both := c.With(next.Flags...); !reflect.DeepEqual(both, c) {
			both.Meaning += ", and " + next.Meaning
			combined = append(combined, both)
		}
	}
	return combined
}

func (f *fileRows) isRereadable() bool {
	return !slices.ContainsFunc(f.paths, func(path string) bool {
		info, err := os.Stat(path)
		return path == "-" || err != nil || !info.Mode().IsRegular()
	})
}

// Try implements inbound.ImportInput.
func (f *fileRows) Try(ctx context.Context, c guess.Choice) error {
	options, err := f.options.file.Apply(c, func(name string) (*time.Location, error) {
		return zoneOf("--time-zone", name)
	})
	if err != nil {
		return err
	}
	options.TagsOf = func(name string) ([]string, bool) {
		stored := f.storedTagsOf(ctx, name)
		return stored.keys, stored.exists
	}
	for _, options.Name = range f.paths {
		in, err := openInput(f.session, options, false)
		if err == nil && in.IsTable() {
			err = in.Restart()
			for err == nil {
				_, err = in.Next()
				err = cmp.Or(err, ctx.Err())
			}
		}
		if in != nil && in.File != nil {
			_ = in.Close() // only read
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return f.inFile(options.Name, err)
		}
	}
	return nil
}
