package apply

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/application/command"
)

// load stores samples that return from the archive, if they are the batch that the shard's boundary expects.
func (m *machine) load(ctx context.Context, body []byte) (command.Outcome, error) {
	at, columns, err := m.mu.decoder.Load(body)
	if err != nil {
		return command.Outcome{Verdict: command.Malformed}, nil //nolint:nilerr // the verdict reports it
	}
	boundary, open := m.reader.Boundary(m.id)
	switch {
	case !open:
		return command.Outcome{}, errors.New("load archived samples: the shard is not open")
	case at.Epoch != boundary.Epoch || at.Load > boundary.Load:
		return command.Outcome{Verdict: command.Archived}, nil
	case at.Load < boundary.Load:
		return command.Outcome{Verdict: command.Duplicate}, nil
	}
	columns.FromArchive = true
	columns.DropExpired = true
	outcome, err := m.append(ctx, columns)
	if err != nil || outcome.Verdict != command.Applied {
		return outcome, err
	}
	boundary.Load++
	return outcome, m.writer.Bound(ctx, m.id, boundary)
}
