package parquet

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// format is the version of the layout of manifests and parts.
	format = 1
	// manifestBytesMax bounds a manifest, which takes about 250 bytes for each metric and 1 KiB for each part.
	manifestBytesMax = 256 << 20
)

// manifest is the content of manifest.json.
type manifest struct {
	Format  int       `json:"format"`
	Day     string    `json:"day"`
	Parts   []*part   `json:"parts"`   // ascending by their series
	Metrics []summary `json:"metrics"` // ascending by name
}

// part has the samples of consecutive series. Its last series may continue in the next part.
type part struct {
	First   position `json:"first"`
	Last    position `json:"last"`
	Samples object   `json:"samples"`
	Hours   object   `json:"hours"`
	Series  object   `json:"series"`
}

// position is the place of a series in a day.
type position struct {
	Metric string `json:"metric"`
	Key    string `json:"key"`
}

func (p position) before(o position) bool {
	return p.Metric < o.Metric || p.Metric == o.Metric && p.Key < o.Key
}

// summary describes the samples of one metric.
type summary struct {
	Name    string           `json:"name"`
	Samples int64            `json:"samples"`
	Finite  int64            `json:"finite"`
	First   metric.Timestamp `json:"first_us"`
	Last    metric.Timestamp `json:"last_us"`
	TagKeys []string         `json:"tag_keys,omitempty"` // of all its series, ascending
}

func objectName(day archive.Day, attempt, file string) string {
	return "day=" + day.String() + "/" + attempt + "/" + file
}

func manifestObject(v archive.Version) object {
	return object{Name: objectName(v.Day, v.Attempt, "manifest.json"), Checksum: v.Checksum}
}

// parseManifest parses content that has the checksum of v.
func parseManifest(v archive.Version, content []byte) (*manifest, error) {
	var m manifest
	switch err := json.Unmarshal(content, &m); {
	case m.Format > format:
		return nil, manifestObject(v).failure(fault.Unavailable, "archive_format",
			fmt.Sprintf("has the format %d; upgrade this node, which reads up to %d", m.Format, format), nil)
	case err != nil:
		return nil, manifestObject(v).damaged(err)
	case m.Format < 1 || m.Day != v.Day.String() || slices.Contains(m.Parts, nil):
		return nil, manifestObject(v).damaged(fmt.Errorf("it is no manifest of %s", v.Day))
	}
	return &m, nil
}

func (a *Archive) downloadManifest(ctx context.Context, url string, v archive.Version) (*manifest, error) {
	var content bytes.Buffer
	if err := a.download(ctx, url, manifestObject(v), &content); err != nil {
		return nil, err
	}
	return parseManifest(v, content.Bytes())
}

// Manifest implements outbound.ArchiveFiles.
func (a *Archive) Manifest(ctx context.Context, url string, v archive.Version) (archive.Manifest, error) {
	m, err := a.downloadManifest(ctx, url, v)
	if err != nil {
		return archive.Manifest{}, err
	}
	result := archive.Manifest{Name: manifestObject(v).Name}
	for _, p := range m.Parts {
		result.Objects = append(result.Objects,
			archive.Object(p.Samples), archive.Object(p.Hours), archive.Object(p.Series))
	}
	for _, s := range m.Metrics {
		result.Metrics = append(result.Metrics, archive.MetricSummary{
			Name: s.Name, Samples: s.Samples, Finite: s.Finite, First: s.First, Last: s.Last,
		})
	}
	return result, nil
}

// Verify implements outbound.ArchiveFiles.
func (a *Archive) Verify(ctx context.Context, url string, v archive.Version) error {
	m, err := a.Manifest(ctx, url, v)
	if err != nil {
		return err
	}
	for _, o := range m.Objects {
		if err := a.VerifyObject(ctx, url, o); err != nil {
			return err
		}
	}
	return nil
}

// VerifyObject implements outbound.ArchiveFiles.
func (a *Archive) VerifyObject(ctx context.Context, url string, o archive.Object) error {
	return a.download(ctx, url, object(o), io.Discard)
}
