package aggregate

// runningInputs has the aggregations whose value for a range follows from the windows of that range, with the
// aggregations that the windows must have.
var runningInputs = map[Aggregation][]Aggregation{
	Sum: {Sum}, Count: {Count}, Increase: {Increase}, Delta: {Delta}, Integral: {Integral}, Duration: {Duration},
	Min: {Min}, Max: {Max}, First: {First}, Last: {Last},
	Avg: {Sum, Count}, TimeAvg: {Integral, Duration}, Share: {Count, Share},
}

// RunningInputs returns the aggregations to request for a Running of f, which the caller must not change. It returns
// nil if f does not follow from windows, as a quantile does not.
func (f Aggregation) RunningInputs() []Aggregation { return runningInputs[f] }

// Running is the value of an aggregation over the adjacent windows that have been added so far.
type Running struct {
	fn             Aggregation
	hasValue       bool
	total, divisor Compensated
	chosen         float64 // the value of one window, for extremes and ends
}

// NewRunning returns the Running of no windows, for an aggregation that has RunningInputs.
func NewRunning(f Aggregation) Running { return Running{fn: f} }

// Add adds the reader's window, which must follow those added before. Its values are those of RunningInputs.
func (s *Running) Add(r *ResultReader) {
	if r.Values[0].Null {
		return
	}
	value := r.Values[0].Number
	s.total.add(value, 0)
	switch s.fn {
	case Avg, TimeAvg:
		s.divisor.add(r.Values[1].Number, 0)
	case Share:
		s.divisor.add(value+float64(r.failing), 0)
	default:
	}
	isExtreme := (s.fn == Min && value < s.chosen) || (s.fn == Max && value > s.chosen)
	if !s.hasValue || s.fn == Last || isExtreme {
		s.chosen = value
	}
	s.hasValue = true
}

// Value returns the aggregation of all windows, or ErrOverflow.
func (s *Running) Value() (Value, error) {
	if !s.hasValue {
		return Value{Aggregation: s.fn, Null: true}, nil
	}
	if s.fn == Min || s.fn == Max || s.fn == First || s.fn == Last {
		return Value{Aggregation: s.fn, Number: s.chosen}, nil
	}
	total, err := s.total.Value()
	if err != nil || s.fn.isAmount() {
		return Value{Aggregation: s.fn, Number: total}, err
	}
	return quotient(s.fn, total, s.divisor.High+s.divisor.Low)
}
