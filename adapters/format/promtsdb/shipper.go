package promtsdb

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ShippedLabels reports whether a Thanos sidecar uploads the blocks of a directory. Only the uploads have its external
// labels, which it returns if one of them, or a block compacted from one, is in the other directories.
func ShippedLabels(path string, others []string) (external map[string]string, isShipped bool) {
	var shipper struct{ Uploaded []string }
	if !readJSON(filepath.Join(path, "thanos.shipper.json"), &shipper) {
		return nil, false
	}
	isUploaded := func(id string) bool { return slices.Contains(shipper.Uploaded, id) }
	for _, other := range others {
		entries, _ := os.ReadDir(other) // Open reports errors.
		for _, e := range entries {
			var b block
			if readJSON(filepath.Join(other, e.Name(), metaFile), &b.meta) && len(b.external()) > 0 &&
				(isUploaded(e.Name()) || slices.ContainsFunc(b.meta.Compaction.Sources, isUploaded)) {
				return b.external(), true
			}
		}
	}
	return nil, true
}

// ExternalLabels returns the labels that Thanos has given to a block of raw samples, and nil for other parts.
func ExternalLabels(p Part) map[string]string {
	if b, is := p.(*block); is && b.meta.Thanos.Downsample.Resolution == 0 {
		return b.external()
	}
	return nil
}

func readJSON(path string, value any) bool {
	text, err := os.ReadFile(path)
	return err == nil && json.Unmarshal(text, value) == nil
}

// external returns the external labels. Mimir and Cortex add the names of ingesters and shards, which are no part of
// a series.
func (b *block) external() map[string]string {
	maps.DeleteFunc(b.meta.Thanos.Labels, func(name, _ string) bool { return strings.HasPrefix(name, "__") })
	return b.meta.Thanos.Labels
}
