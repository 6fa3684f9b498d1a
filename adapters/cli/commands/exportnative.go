package commands

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net/url"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// nativePageValues is the page size of a native export.
const nativePageValues = 2_000_000

// exportNative writes metrics with their exemplars and metadata. All pages become one file, which has an end only if it
// is complete.
func (s *session) exportNative(
	ctx context.Context, query url.Values, names []string, p *cli.Progress, to io.Writer,
) error {
	if _, err := io.WriteString(to, native.Magic); err != nil { // An empty file would pass for one without samples.
		return err
	}
	out := bufio.NewWriter(to)
	for i, name := range append(names, metric.ExemplarsName, metric.MetadataName) {
		p.Step("export %s", name)
		selection := maps.Clone(query)
		selection.Set("metric", name)
		if i >= len(names) && len(s.args) > 0 {
			selection.Set("tag."+metric.AboutTag, s.args[0])
		}
		if err := s.copyRecords(ctx, client.WithLiteralTags(selection), p, out); err != nil {
			return fmt.Errorf("export %s: %w", name, err)
		}
	}
	_, _ = out.WriteString(native.End) // Flush returns the error.
	return out.Flush()
}

func (s *session) copyRecords(ctx context.Context, query url.Values, p *cli.Progress, out *bufio.Writer) error {
	return s.EachPage(ctx, query, nativePageValues, func(page client.Page) error {
		return client.EachRecord(p.Reader(page.Body), func(record rawdata.Run) error {
			_, err := out.Write(native.Append(out.AvailableBuffer(), record))
			return err
		})
	})
}
