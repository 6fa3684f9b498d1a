package scrape

import (
	"errors"
	"fmt"
	"io"
	"math"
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
	// aheadMax is how far timestamps in an answer may be ahead of the scrape, as in Prometheus.
	aheadMax = 10 * time.Minute
	// aboutEvery is after how many scrapes the type and help of a metric are appended again. Storage keeps them once an hour.
	aboutEvery = 10
)

var (
	errSamples = errors.New("sample limit exceeded")
	errBuckets = errors.New("histogram bucket limit exceeded")
	errName    = errors.New("a series has no metric name (label __name__)")
	errAhead   = fmt.Errorf("the timestamp is more than %v ahead", model.Duration(aheadMax))
	staleValue = math.Float64frombits(value.StaleNaN)
)

// counts is what a scrape reports about itself.
type counts struct {
	scraped, kept, added int // samples in the answer, after relabeling, and series that are new
	rejected             int // samples that can't be stored
	rejection            error
}

// response reads the samples of one answer into an appender.
type response struct {
	*found
	cache  *cache
	report *report
	memory *reservation
	to     storage.AppenderV2
	at     int64 // milliseconds since 1970

	seen        map[sampleID]struct{} // nil if the answer is skimmed: the one that it equals had no duplicates
	sampleBytes int64                 // the memory of the appended samples

	counts
	limit error    // that was exceeded
	used  int      // of the sample limit
	fresh []*known // series that the last scrape did not have
	next  exemplar.Exemplar
}

// sampleID identifies a sample by the hash of its labels after relabeling, and its timestamp.
type sampleID struct {
	series uint64
	at     int64
}

// read appends everything. After an error nothing may be stored.
func (a *response) read(body []byte, contentType string) error {
	c := a.cache
	values, _ := skimmed.Get().(*[]float64)
	defer skimmed.Put(values)
	var form uint64
	if *values, form = skim((*values)[:0], body, contentType, c.before); form != 0 && form == c.form && c.round-c.parsed < aboutEvery {
		c.skimmed = true
		k := c.before
		for _, v := range *values {
			a.add(k, nil, reading{number: v})
			k = k.next
		}
		return a.limit
	}
	if !a.memory.fits(c.bytes + parserBytes(body, contentType)) {
		return errSeriesMemory
	}
	a.seen = make(map[sampleID]struct{}, len(c.series))
	err := a.parse(body, contentType)
	c.reports = a.report.among(a.seen, a.at)
	if c.form, c.parsed = 0, c.round; err == nil && a.rejected == 0 && a.scraped == len(*values) && !a.converts() {
		c.form = form
	}
	return err
}

// skimmed has memory for the values of answers.
var skimmed = sync.Pool{New: func() any { return new([]float64) }}

// parse is read with Prometheus' parser.
func (a *response) parse(body []byte, contentType string) error {
	job := a.job.config
	p, err := textparse.New(body, contentType, labels.NewSymbolTable(), textparse.ParserOptions{
		IgnoreNativeHistograms:                  !a.flag("__scrape_native_histograms__", job.ScrapeNativeHistogramsEnabled()),
		ConvertClassicHistogramsToNHCB:          a.converts(),
		KeepClassicOnClassicAndNativeHistograms: a.flag("__always_scrape_classic_histograms__", job.AlwaysScrapeClassicHistogramsEnabled()),
		FallbackContentType:                     job.ScrapeFallbackProtocol.HeaderMediaType(),
	})
	if p == nil {
		return err
	}
	var (
		about *family
		name  []byte
	)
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
			var kind model.MetricType
			name, kind = p.Type()
			about = a.cache.about(name)
			about.change(&about.Type, kind)
		case textparse.EntryHelp:
			var help []byte
			name, help = p.Help()
			about = a.cache.about(name)
			a.cache.describe(about, &about.Help, help)
		case textparse.EntryUnit:
			var unit []byte
			name, unit = p.Unit()
			about = a.cache.about(name)
			a.cache.describe(about, &about.Unit, unit)
		case textparse.EntrySeries, textparse.EntryHistogram:
			if err := a.sample(p, entry == textparse.EntryHistogram, name, about); err != nil {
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

// reading is a number or a native histogram, with what belongs to it.
type reading struct {
	number  float64
	exact   *histogram.Histogram
	float   *histogram.FloatHistogram
	options storage.AOptions
}

// sample appends the sample that the parser is at.
func (a *response) sample(p textparse.Parser, isHistogram bool, family []byte, about *family) error {
	var (
		text []byte
		own  *int64
		r    reading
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
		ls, err := a.label(ls)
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
	described := about != nil && (about.stored == 0 || a.cache.round-about.stored >= aboutEvery) && isPartOf(k.labels.Get(model.MetricNameLabel), string(family))
	if described {
		r.options.MetricFamilyName, r.options.Metadata = string(family), about.Metadata
	}
	if !a.add(k, own, r) {
		return nil
	}
	if described {
		about.stored = a.cache.round
	}
	if isNew {
		a.added++
	}
	return nil
}

// add appends a sample of a series, at its own time if it has one. It returns false if it is left out.
func (a *response) add(k *known, own *int64, r reading) bool {
	job := a.job.config
	a.scraped++
	again := k.round == a.cache.round
	a.cache.pass(k)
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
	if a.used++; job.SampleLimit > 0 && a.used > int(job.SampleLimit) {
		a.limit = errSamples
		return false
	}
	if r.exact != nil || r.float != nil {
		if err := a.coarsen(r.exact, r.float); err != nil {
			a.limit = errors.Join(a.limit, err)
			return false
		}
	}
	if a.repeats(sampleID{k.hash, at}) {
		a.reject(k, storage.ErrDuplicateSampleForTimestamp)
		return true // Prometheus counts its series as added.
	}
	ref, err := a.to.Append(k.ref, k.labels, 0, at, r.number, r.exact, r.float, r.options)
	if err != nil {
		a.reject(k, err)
		return false
	}
	a.sampleBytes += r.bytes()
	if k.ref = ref; !k.tracked && (own == nil || job.TrackTimestampsStaleness) {
		k.tracked, a.fresh = true, append(a.fresh, k)
	}
	return true
}

// repeats notes a sample, and reports whether the answer had it before. Then the first one counts, as in Prometheus.
func (a *response) repeats(id sampleID) bool {
	if a.seen == nil {
		return false
	}
	before := len(a.seen)
	a.seen[id] = struct{}{}
	return len(a.seen) == before
}

// undo forgets what was appended: it is not stored.
func (a *response) undo() {
	for _, k := range a.fresh {
		k.tracked = false
	}
}

// reject counts a sample that cannot be stored; the others are.
func (a *response) reject(k *known, why error) {
	if a.rejected++; a.rejection == nil {
		a.rejection = fmt.Errorf("%.200s: %w", k.labels.Get(model.MetricNameLabel), why)
	}
}

// exemplars returns those of the current sample. Those of native histograms need times.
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

// isPartOf reports whether a series belongs to the metric that was described last: an answer may lack descriptions.
func isPartOf(series, family string) bool {
	rest, ok := strings.CutPrefix(series, family)
	return ok && (rest == "" || rest == "_total" || rest == "_bucket" || rest == "_count" || rest == "_sum" || rest == "_created" ||
		rest == "_gcount" || rest == "_gsum" || rest == "_info")
}

// label returns the labels under which a series is stored. Without any it is dropped.
func (a *response) label(own labels.Labels) (labels.Labels, error) {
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
	export(b, moved)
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

// export keeps labels of the answer that the target has, too, under another name. Shorter ones go first, as in Prometheus.
func export(b *labels.Builder, moved []labels.Label) {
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
	if most := int(job.LabelLimit); most > 0 && ls.Len() > most {
		return fmt.Errorf("label_limit exceeded (metric: %.50s, number of labels: %d, limit: %d)", name, ls.Len(), most)
	}
	names, values := int(job.LabelNameLengthLimit), int(job.LabelValueLengthLimit)
	if names == 0 && values == 0 {
		return nil
	}
	return ls.Validate(func(l labels.Label) error {
		switch {
		case names > 0 && len(l.Name) > names:
			return fmt.Errorf("label_name_length_limit exceeded (metric: %.50s, label name: %.50s, length: %d, limit: %d)", name, l.Name, len(l.Name), names)
		case values > 0 && len(l.Value) > values:
			return fmt.Errorf("label_value_length_limit exceeded (metric: %.50s, label name: %.50s, length: %d, limit: %d)", name, l.Name, len(l.Value), values)
		}
		return nil
	})
}

// converts reports whether classic histograms become native ones.
func (f *found) converts() bool {
	return f.flag("__convert_classic_histograms_to_nhcb__", f.job.config.ConvertClassicHistogramsToNHCBEnabled())
}

// flag returns a setting of the job, which a label of the target may change.
func (f *found) flag(label string, of bool) bool {
	switch f.target.GetValue(label) {
	case "true":
		return true
	case "false":
		return false
	}
	return of
}
