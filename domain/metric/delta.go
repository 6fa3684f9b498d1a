package metric

// A delta series has the tag TemporalityTag with the value TemporalityDelta. Each of its samples is what happened since
// the previous one, rather than a total. It is stored like any other series; PromQL adds its samples up while reading.
const (
	TemporalityTag   = "__temporality__"
	TemporalityDelta = "delta"
)

// IsDelta reports whether these are the tags of a delta series.
func (t Tags) IsDelta() bool {
	value, _ := t.Get(TemporalityTag)
	return value == TemporalityDelta
}
