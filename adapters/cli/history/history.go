// Package history imports the data directories of Prometheus and the blocks of Thanos into a cluster.
//
// It decides which parts and samples are sent, and in which order. An inbound.OverlapResolver keeps a sample from
// counting twice where the cluster has it in another series or at another time.
package history

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/adapters/cli/survey"
	"github.com/raftmetrics/raftmetrics/adapters/format/promtsdb"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Observer is told what the user should know before an import ends.
type Observer interface {
	outbound.HistoryObserver

	// NewProgress starts to report the progress through a number of bytes.
	NewProgress(total int64) *cli.Progress
	// AddingLabels names the labels with which Thanos has uploaded the blocks of the directory.
	AddingLabels(external labels.Labels)
	// UploadLabelsUnknown says that Thanos uploads the blocks, with labels that neither a bucket nor a tag gives.
	UploadLabelsUnknown()
	// PossibleReplicas names the external labels in which alone overlapping blocks differ.
	PossibleReplicas(labels []string)
	// SkippedBlock names a block that an earlier directory has, too.
	SkippedBlock(name string)
	// Interrupted gives the time before which a failed import has stored all samples.
	Interrupted(resumeFrom time.Time)
}

// ResolverFactory returns the use case that resolves the overlaps of one directory.
type ResolverFactory func(outbound.HistoryTarget, outbound.HistoryObserver) inbound.OverlapResolver

// Options apply to all directories of an import.
type Options struct {
	Paths      []string            // of all directories, since a bucket has the labels for the blocks of another
	Tags       []string            // key=value, added to every series
	Normalizer *relabel.Normalizer // nil leaves bounds as they are
	DryRun     bool
}

// Importer imports directories in turn. A block that several have is sent once.
type Importer struct {
	cluster     *client.Client
	newResolver ResolverFactory
	observer    Observer
	options     Options
	blocks      map[string]bool // that are imported, with the added tags
	replicas    replicaFinder
}

// New returns an Importer into a cluster.
func New(cluster *client.Client, newResolver ResolverFactory, observer Observer, o Options) *Importer {
	return &Importer{
		cluster: cluster, newResolver: newResolver, observer: observer, options: o, blocks: map[string]bool{},
	}
}

// Directory selects the samples of a data directory.
type Directory struct {
	Path                 string
	FromMillis, ToMillis int64          // both included
	Cutoffs              metric.Cutoffs // of the cluster's retention
}

// Result is what became of a directory.
type Result struct {
	Survey      survey.Survey
	Total       client.ImportResponse
	LeftToRules int   // recent results of rules that the cluster evaluates, which were not sent
	Downsampled int   // blocks, which are skipped
	OldBounds   bool  // some bounds are stored in a spelling that scrapes do not continue
	Unread      error // why a batch could not be compared with the stored samples
	Damage      error // of the parts that could not be read; the others are imported
}

// directoryImport is the import of one directory.
type directoryImport struct {
	*Importer
	Directory

	survey      survey.Survey
	overlaps    inbound.OverlapResolver
	external    map[string]string // labels for the parts that have none
	relabeler   *relabel.Relabeler
	oldBounds   bool
	downsampled int
	damaged     []error

	batch      []prompb.TimeSeries
	weight     int // of the batch
	labelBytes int // of the batch

	mu struct {
		sync.Mutex
		total       client.ImportResponse
		leftToRules int
		unread      error
	}
}

// Import imports a directory, and returns once the cluster has its samples.
func (i *Importer) Import(ctx context.Context, d Directory) (_ Result, err error) {
	h := &directoryImport{Importer: i, Directory: d, survey: survey.New(d.Cutoffs)}
	if err := h.findLabels(); err != nil {
		return Result{}, err
	}
	parts, err := promtsdb.Open(d.Path)
	if err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, promtsdb.Close(parts)) }()
	h.overlaps = i.newResolver(target{i.cluster}, i.observer)
	err = h.overlaps.Begin(ctx, inbound.HistoryImport{ToMillis: d.ToMillis, IsDryRun: i.options.DryRun})
	if err := h.tolerate(err); err != nil {
		return Result{}, err
	}
	isOutside := func(p promtsdb.Part) bool { return p.End() <= d.FromMillis || p.Begin() > d.ToMillis }
	selected := slices.DeleteFunc(slices.Clone(parts), isOutside)
	if names := i.replicas.add(selected); len(names) > 0 {
		if err := rejectReplicas(names); err != nil {
			return Result{}, err
		}
		i.observer.PossibleReplicas(names)
	}
	if err := h.storeParts(ctx, selected); err != nil {
		return Result{}, err
	}
	return Result{
		Survey: h.survey, Total: h.mu.total, LeftToRules: h.mu.leftToRules, Downsampled: h.downsampled,
		OldBounds: h.oldBounds, Unread: h.mu.unread, Damage: errors.Join(h.damaged...),
	}, nil
}

// findLabels decides which labels the series get.
func (h *directoryImport) findLabels() (err error) {
	var isShipped bool
	h.external, isShipped = promtsdb.ShippedLabels(h.Path, h.options.Paths)
	if h.external != nil {
		h.observer.AddingLabels(labels.FromMap(h.external))
	} else if isShipped && len(h.options.Tags) == 0 {
		h.observer.UploadLabelsUnknown()
	}
	h.relabeler, err = relabel.New(h.Path, h.options.Tags, h.options.Normalizer)
	return err
}

// storeParts stores the oldest part first, so that the server need not search for samples to replace.
func (h *directoryImport) storeParts(ctx context.Context, parts []promtsdb.Part) error {
	total := int64(0)
	for _, p := range parts {
		total += p.Size()
	}
	progress := h.observer.NewProgress(total)
	defer progress.End()
	for i, p := range parts {
		progress.Step("import %s, part %d of %d", p.Name(), i+1, len(parts))
		block := fmt.Sprint(p.Name(), h.relabeler.Constants())
		if h.blocks[block] {
			h.observer.SkippedBlock(p.Name())
			continue
		}
		err := h.store(ctx, p, progress)
		h.blocks[block] = err == nil && promtsdb.IsBlock(p)
		switch {
		case err == nil:
		case errors.Is(err, promtsdb.ErrDownsampled):
			h.downsampled++
		case fault.From(err).Code() == promtsdb.Damaged:
			h.damaged = append(h.damaged, err)
		default:
			progress.End()
			if hasStoredOlder := i > 0 && !h.options.DryRun; hasStoredOlder && p.Begin() != math.MinInt64 {
				h.observer.Interrupted(time.UnixMilli(p.Begin()).UTC())
			}
			return err
		}
	}
	return nil
}
