package parquet

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/archive"
)

// Monthly files are cut into parts like days. The three files of a part ascend by their first columns:
//
//	series  metric, key, tags, days, finite_days
//	labels  metric, label, value, days
//	days    metric, tags (in the order of keys), time, ROLLUP, outline
//
// The columns days and finite_days are daySets. A days file with outlines has a row for each piece; one without has
// none for those without finite samples.

// monthFormat is the version of the layout of monthly files. Those of another one are not read.
const monthFormat = 1

// daySet has a bit for each day of a month, the lowest for the first.
type daySet int64

// monthManifest is the content of a month's manifest.json.
type monthManifest struct {
	Format  int               `json:"format"`
	Days    []archive.Version `json:"days"`    // from which the files were derived
	Parts   []monthPart       `json:"parts"`   // ascending by their series
	Metrics []monthMetric     `json:"metrics"` // ascending by name
}

type monthPart struct {
	First  string `json:"first_metric"`
	Last   string `json:"last_metric"`
	Series object `json:"series"`
	Labels object `json:"labels"`
	Days   object `json:"days"`
}

// monthMetric has the days on which a metric, and each of its tag keys, has samples.
type monthMetric struct {
	Name    string            `json:"name"`
	Days    daySet            `json:"days"`
	TagKeys map[string]daySet `json:"tag_keys,omitempty"`
}

func monthObject(v archive.Version) object {
	return object{Name: archive.Month{Version: v}.Prefix() + "manifest.json", Checksum: v.Checksum}
}

func parseMonth(o object, content []byte) (*monthManifest, error) {
	var m monthManifest
	if err := json.Unmarshal(content, &m); err != nil || m.Format != monthFormat {
		return nil, o.damaged(err)
	}
	return &m, nil
}

// metric returns the entry of a metric, which has no days if the month lacks it.
func (m *monthManifest) metric(name string) monthMetric {
	i, has := slices.BinarySearchFunc(m.Metrics, name, func(e monthMetric, name string) int {
		return strings.Compare(e.Name, name)
	})
	if !has {
		return monthMetric{}
	}
	return m.Metrics[i]
}

// files returns one file of each part that may have any of the metrics, which ascend.
func (m *monthManifest) files(metrics []string, of func(monthPart) object) (files []object) {
	for _, p := range m.Parts {
		if i, _ := slices.BinarySearch(metrics, p.First); i < len(metrics) && metrics[i] <= p.Last {
			files = append(files, of(p))
		}
	}
	return files
}

// VerifyMonth implements outbound.ArchiveFiles.
func (a *Archive) VerifyMonth(ctx context.Context, url string, month archive.Month) error {
	var content bytes.Buffer
	if err := a.download(ctx, url, monthObject(month.Version), &content); err != nil {
		return err
	}
	m, err := parseMonth(monthObject(month.Version), content.Bytes())
	if err != nil {
		return err
	}
	for _, p := range m.Parts {
		for _, o := range []object{p.Series, p.Labels, p.Days} {
			if err := a.download(ctx, url, o, io.Discard); err != nil {
				return err
			}
		}
	}
	return nil
}
