package scrape

import (
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/model/exemplar"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/relabel"
	"github.com/prometheus/prometheus/model/textparse"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/storage"
)

const (
	// aheadMax is how far the timestamps in a response may be ahead of the scrape, as in Prometheus.
	aheadMax = 10 * time.Minute
	// metadataEvery is the number of scrapes after which a metric's metadata is appended again. Storage keeps it once
	// an hour.
	metadataEvery = 10
)

var (
	errSamples = errors.New("sample limit exceeded")
	errBuckets = errors.New("histogram bucket limit exceeded")
	errName    = errors.New("a series has no metric name (label __name__)")
	errAhead   = fmt.Errorf("the timestamp is more than %v ahead", model.Duration(aheadMax))
	staleValue = math.Float64frombits(value.StaleNaN)
)

// counts holds the statistics that a scrape reports about itself.
type counts struct {
	scraped, kept, added int // samples in the response, samples after relabeling, new series
	rejected             int // samples that can't be stored
	rejection            error
}

// response appends the samples of one scrape response.
type response struct {
	*activeTarget
	cache  *cache
	report *report
	memory *reservation
	to     storage.AppenderV2
	at     int64 // Unix milliseconds

	seen        map[sampleID]struct{} // nil if skimmed: the matching parsed response had no duplicates
	sampleBytes int64                 // the memory of the appended samples

	counts
	limit error         // the limit that was exceeded
	used  int           // samples counted toward the sample limit
	fresh []*cacheEntry // series that the last scrape did not have
	next  exemplar.Exemplar
}

// sampleID identifies a sample by the hash of its labels after relabeling, and its timestamp.
type sampleID struct {
	series uint64
	at     int64
}

// read appends all samples. After an error nothing may be committed.
func (a *response) read(body []byte, contentType string) error {
	c := a.cache
	values, _ := skimmed.Get().(*[]float64)
	defer skimmed.Put(values)
	var shape uint64
	*values, shape = skim((*values)[:0], body, contentType, c.previous)
	if shape != 0 && shape == c.shape && c.round-c.parsed < metadataEvery {
		c.skimmed = true
		k := c.previous
		for _, v := range *values {
			a.add(k, nil, sampleValue{number: v})
			k = k.next
		}
		return a.limit
	}
	if !a.memory.fits(c.bytes + parserBytes(body, contentType)) {
		return errSeriesMemory
	}
	a.seen = make(map[sampleID]struct{}, len(c.series))
	err := a.parse(body, contentType)
	c.reports = a.report.exposedIn(a.seen, a.at)
	c.shape, c.parsed = 0, c.round
	if err == nil && a.rejected == 0 && a.scraped == len(*values) && !a.convertsHistograms() {
		c.shape = shape
	}
	return err
}

// skimmed pools the value slices of skim.
var skimmed = sync.Pool{New: func() any { return new([]float64) }}

// parse is the slow path of read, with Prometheus' parser.
func (a *response) parse(body []byte, contentType string) error {
	job := a.job.config
	p, err := textparse.New(body, contentType, labels.NewSymbolTable(), textparse.ParserOptions{
		IgnoreNativeHistograms:                  !a.flag(nativeLabel, job.ScrapeNativeHistogramsEnabled()),
		ConvertClassicHistogramsToNHCB:          a.convertsHistograms(),
		KeepClassicOnClassicAndNativeHistograms: a.flag(classicLabel, job.AlwaysScrapeClassicHistogramsEnabled()),
		FallbackContentType:                     job.ScrapeFallbackProtocol.HeaderMediaType(),
	})
	if p == nil {
		return err
	}
	var (
		meta *family
		name []byte
	)
	enter := func(familyName []byte) {
		name = append(name[:0], familyName...) // The protobuf parser reuses that memory for the next series.
		meta = a.cache.familyOf(name)
	}
	for {
		if !a.memory.grow(a.cache.bytes + a.sampleBytes) {
			a.cache.overflowed = true
			return errSeriesMemory
		}
		entry, err := p.Next()
		if errors.Is(err, io.EOF) {
			return a.limit
		}
		if err != nil {
			return err
		}
		switch entry {
		case textparse.EntryType:
			of, kind := p.Type()
			enter(of)
			meta.change(&meta.Type, kind)
		case textparse.EntryHelp:
			of, help := p.Help()
			enter(of)
			a.cache.describe(meta, &meta.Help, help)
		case textparse.EntryUnit:
			of, unit := p.Unit()
			enter(of)
			a.cache.describe(meta, &meta.Unit, unit)
		case textparse.EntrySeries, textparse.EntryHistogram:
			if err := a.sample(p, entry == textparse.EntryHistogram, name, meta); err != nil {
				return err
			}
		default:
		}
	}
}

func (f *family) change(of *model.MetricType, to model.MetricType) {
	if *of != to {
		*of, f.stored = to, 0
	}
}

// sampleValue is a float or a native histogram, with its exemplars and metadata.
type sampleValue struct {
	number  float64
	exact   *histogram.Histogram
	float   *histogram.FloatHistogram
	options storage.AOptions
}

// sample appends the parser's current sample.
func (a *response) sample(p textparse.Parser, isHistogram bool, family []byte, meta *family) error {
	var (
		text []byte
		own  *int64
		r    sampleValue
	)
	if isHistogram {
		text, own, r.exact, r.float = p.Histogram()
	} else {
		text, own, r.number = p.Series()
	}
	k := a.cache.find(text)
	isNew := k == nil
	if isNew {
		var ls labels.Labels
		p.Labels(&ls)
		ls, err := a.relabel(ls)
		if err != nil {
			a.scraped++
			return err
		}
		k = a.cache.add(text, ls)
	}
	at := a.at
	if own != nil && a.job.config.HonorTimestamps {
		at = *own
	} else {
		own = nil
	}
	r.options.Exemplars = a.exemplars(p, at, isHistogram)
	described := meta != nil && (meta.stored == 0 || a.cache.round-meta.stored >= metadataEvery) &&
		isPartOf(k.labels.Get(model.MetricNameLabel), string(family))
	if described {
		r.options.MetricFamilyName, r.options.Metadata = string(family), meta.Metadata
	}
	if !a.add(k, own, r) {
		return nil
	}
	if described {
		meta.stored = a.cache.round
	}
	if isNew {
		a.added++
	}
	return nil
}

// add appends a sample of a series, with its explicit timestamp if it has one. It returns false if the sample is
// dropped.
func (a *response) add(k *cacheEntry, own *int64, r sampleValue) bool {
	job := a.job.config
	a.scraped++
	again := k.round == a.cache.round
	a.cache.markSeen(k)
	if k.dropped {
		return false
	}
	a.kept++
	at := a.at
	if own != nil {
		at = *own
	}
	if again && own == nil {
		a.reject(k, storage.ErrDuplicateSampleForTimestamp)
		return false
	}
	if at > a.at+aheadMax.Milliseconds() {
		a.reject(k, errAhead)
		return false
	}
	a.used++
	if job.SampleLimit > 0 && a.used > int(job.SampleLimit) {
		a.limit = errSamples
		return false
	}
	if r.exact != nil || r.float != nil {
		if err := a.reduceResolution(r.exact, r.float); err != nil {
			a.limit = errors.Join(a.limit, err)
			return false
		}
	}
	if a.isDuplicate(sampleID{k.hash, at}) {
		a.reject(k, storage.ErrDuplicateSampleForTimestamp)
		return true // Prometheus counts its series as added.
	}
	ref, err := a.to.Append(k.ref, k.labels, 0, at, r.number, r.exact, r.float, r.options)
	if err != nil {
		a.reject(k, err)
		return false
	}
	a.sampleBytes += r.bytes()
	k.ref = ref
	if !k.tracked && (own == nil || job.TrackTimestampsStaleness) {
		k.tracked, a.fresh = true, append(a.fresh, k)
	}
	return true
}

// isDuplicate records a sample and reports whether the response already had it. The first one wins, as in Prometheus.
func (a *response) isDuplicate(id sampleID) bool {
	if a.seen == nil {
		return false
	}
	before := len(a.seen)
	a.seen[id] = struct{}{}
	return len(a.seen) == before
}

// undo reverts the staleness tracking of a scrape that is rolled back.
func (a *response) undo() {
	for _, k := range a.fresh {
		k.tracked = false
	}
}

// reject counts a sample that cannot be stored. The other samples are unaffected.
func (a *response) reject(k *cacheEntry, reason error) {
	a.rejected++
	if a.rejection == nil {
		a.rejection = fmt.Errorf("%.200s: %w", k.labels.Get(model.MetricNameLabel), reason)
	}
}

// exemplars returns the exemplars of the current sample. Those of native histograms need timestamps.
func (a *response) exemplars(p textparse.Parser, at int64, isHistogram bool) (list []exemplar.Exemplar) {
	for p.Exemplar(&a.next) {
		e := a.next
		a.next = exemplar.Exemplar{}
		if !e.HasTs {
			if isHistogram {
				continue
			}
			e.Ts = at
		}
		list = append(list, e)
	}
	return list
}

// isPartOf reports whether a series belongs to the metric family that was described last, since metadata may be
// missing.
func isPartOf(series, family string) bool {
	rest, ok := strings.CutPrefix(series, family)
	return ok && (rest == "" || rest == "_total" || rest == "_bucket" || rest == "_count" || rest == "_sum" ||
		rest == "_created" ||
		rest == "_gcount" || rest == "_gsum" || rest == "_info")
}

// relabel returns the labels under which a series is stored. Empty labels mean that it is dropped.
func (a *response) relabel(own labels.Labels) (labels.Labels, error) {
	job := a.job.config
	b := labels.NewBuilder(own)
	var moved []labels.Label
	a.target.LabelsRange(func(l labels.Label) {
		switch had := own.Get(l.Name); {
		case !own.Has(l.Name) || !job.HonorLabels:
			b.Set(l.Name, l.Value)
			if had != "" {
				moved = append(moved, labels.Label{Name: l.Name, Value: had})
			}
		}
	})
	addExported(b, moved)
	if !relabel.ProcessBuilder(b, job.MetricRelabelConfigs...) {
		return labels.EmptyLabels(), nil
	}
	ls := b.Labels()
	switch {
	case ls.IsEmpty():
		return ls, nil
	case !ls.Has(model.MetricNameLabel):
		return ls, errName
	case !ls.IsValid(job.MetricNameValidationScheme):
		return ls, fmt.Errorf("invalid metric name or label names: %s", ls)
	}
	return ls, checkLabels(job, ls)
}

// addExported adds the exposed labels that conflict with target labels under the prefix exported_. Shorter names go
// first, as in Prometheus.
func addExported(b *labels.Builder, moved []labels.Label) {
	sortByLength(moved)
	for _, l := range moved {
		name := model.ExportedLabelPrefix + l.Name
		for b.Get(name) != "" {
			name = model.ExportedLabelPrefix + name
		}
		b.Set(name, l.Value)
	}
}

// checkLabels returns an error if the labels exceed a limit of the job.
func checkLabels(job *config.ScrapeConfig, ls labels.Labels) error {
	name := ls.Get(model.MetricNameLabel)
	if limit := int(job.LabelLimit); limit > 0 && ls.Len() > limit {
		return fmt.Errorf("label_limit exceeded (metric: %.50s, number of labels: %d, limit: %d)",
			name, ls.Len(), limit)
	}
	names, values := int(job.LabelNameLengthLimit), int(job.LabelValueLengthLimit)
	if names == 0 && values == 0 {
		return nil
	}
	return ls.Validate(func(l labels.Label) error {
		switch {
		case names > 0 && len(l.Name) > names:
			return fmt.Errorf(
				"label_name_length_limit exceeded (metric: %.50s, label name: %.50s, length: %d, limit: %d)",
				name, l.Name, len(l.Name), names,
			)
		case values > 0 && len(l.Value) > values:
			return fmt.Errorf(
				"label_value_length_limit exceeded (metric: %.50s, label name: %.50s, length: %d, limit: %d)",
				name, l.Name, len(l.Value), values,
			)
		}
		return nil
	})
}

// convertsHistograms reports whether classic histograms are converted to native ones.
func (f *activeTarget) convertsHistograms() bool {
	return f.flag(convertLabel, f.job.config.ConvertClassicHistogramsToNHCBEnabled())
}

// flag returns a setting of the job, which a target label may override.
func (f *activeTarget) flag(label string, of bool) bool {
	if value, err := strconv.ParseBool(f.target.GetValue(label)); err == nil {
		return value
	}
	return of
}
