package command

import (
	"encoding/binary"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// The body of a Write. Samples are stored in runs: adjacent samples of one series. Gateways sort the samples of a
// write by series, so that a series takes a few bytes and a sample one to three.
//
//	flags                           byte
//	home, number of the key         uvarint each, only with identity
//	key, digest, received           16 bytes, 8 bytes, varint, only in an opening
//	also                            16 bytes, only with flagAlso
//	slot: from; at, until after it  varint, uvarint each, then a byte that is 1 after a success; only with flagSlot
//	limits of the shard, a metric   uvarint each, only with limits; since version 4
//	series                          uvarint
//	each: 0 for the next key, or 1 + its number as a zigzag difference to the last number    uvarint
//	lengths of the keys             uvarint each
//	bytes of the keys
//	samples                         uvarint
//	runs, up to so many samples, each:
//	  head                          byte
//	  series                        uvarint, unless headNext
//	  samples                       uvarint, unless headSameCount
//	  times                         unless headSameTimes, see appendTimes
//	  values                        see appendValues

// The flags of a Write. Those of its rule come only in the combinations of ruleFlags.
const (
	flagIdentity  = 1 << iota // an identity follows
	flagReplace               // of the rule
	flagOpening               // an Opening follows; since version 4, as the flags below
	flagWhole                 // only with an Opening
	flagOnlyKnown             // only with an Opening
	flagLimits                // outbound.Columns.Limits follow
	flagAlso                  // only with an Opening, which has Also; since format level 3
	flagSlot                  // of the rule, whose slot follows; without identity and Opening; since format level 3

	// flagKeepValues is of the rule, since format level 4. It comes without identity and Opening, so it can share a bit.
	flagKeepValues = flagWhole
	// flagKeepTies is of the rule, since format level 5. It comes without flagReplace, so it can share a bit.
	flagKeepTies = flagSlot
)

// The head of a run. Its low bits are the encoding of the values.
const (
	headCoding    = 7      // mask: decimals, or codingRaw
	headNext      = 1 << 3 // the series is the one behind that of the run before, at first the first
	headSameCount = 1 << 4 // as many samples as the run before
	headSameTimes = 1 << 5 // the times of the run before, which has as many
	headKnown     = 1<<6 - 1
)

// EncodeWrite sets the frame's body to a Write of columns, which it does not keep. The columns must be valid as
// outbound.Columns defines it: equal lengths, at most metric.BatchSamplesMax samples, indexes within Keys,
// valid timestamps. With an identity, their rule must not exclude a key.
func (f *Frame) EncodeWrite(identity Identity, columns outbound.Columns) {
	f.beginWrite(columns.Rule.Mode())
	if identity.IsNone() {
		f.data = append(f.data, flagsOf(columns))
	} else {
		f.data = append(f.data, flagIdentity|flagsOf(columns))
		f.data = binary.AppendUvarint(f.data, uint64(identity.Home))
		f.data = binary.AppendUvarint(f.data, identity.Number)
	}
	f.appendColumns(columns)
}

// EncodeOpening sets the frame's body to a Write of columns that records a key. The columns are as for EncodeWrite
// with an identity.
func (f *Frame) EncodeOpening(o Opening, columns outbound.Columns) {
	f.beginWrite(columns.Rule.Mode())
	f.data = append(f.data,
		flagOpening|flagsOf(columns)|flag(o.Whole, flagWhole)|flag(o.OnlyKnown, flagOnlyKnown)|flag(o.Also != (KeyID{}),
			flagAlso))
	f.data = append(f.data, o.Key[:]...)
	f.data = append(f.data, o.Digest[:]...)
	f.data = binary.AppendVarint(f.data, int64(o.Received))
	if o.Also != (KeyID{}) {
		f.data = append(f.data, o.Also[:]...)
	}
	f.appendColumns(columns)
}

// flagsOf returns the flags for columns.
func flagsOf(columns outbound.Columns) byte {
	return flagsOfRule(columns.Rule) | flag(hasLimits(columns), flagLimits)
}

// hasLimits reports whether limits must be encoded. Known series need none.
func hasLimits(columns outbound.Columns) bool {
	return columns.Limits != (outbound.SeriesLimits{}) &&
		(columns.Numbers == nil || slices.Contains(columns.Numbers, 0))
}

func (f *Frame) appendColumns(columns outbound.Columns) {
	if s := columns.Rule.Slot(); !s.IsZero() {
		f.data = appendUvarint(appendUvarint(appendVarint(f.data, int64(s.From)), uint64(s.At-s.From)),
			uint64(s.Until-s.From))
		f.data = append(f.data, flag(s.Succeeded, 1))
	}
	if hasLimits(columns) {
		f.data = binary.AppendUvarint(f.data, uint64(columns.Limits.Shard))
		f.data = binary.AppendUvarint(f.data, uint64(columns.Limits.Metric))
	}
	f.data = appendRuns(appendTable(f.data, columns.Keys, columns.Numbers), columns)
	if columns.Rule.IsMerge() {
		f.data = appendIdentities(f.data, columns.Identities)
	}
}

func flag(set bool, f byte) byte {
	if set {
		return f
	}
	return 0
}

// appendTable appends the table of series. numbers may be nil.
func appendTable(d []byte, keys []string, numbers []uint32) []byte {
	d = binary.AppendUvarint(d, uint64(len(keys)))
	if numbers == nil {
		d = append(d, make([]byte, len(keys))...)
	} else {
		last := int64(0)
		for _, n := range numbers {
			if n == 0 {
				d = append(d, 0)
				continue
			}
			step := int64(n-1) - last
			d = appendUvarint(d, uint64(step<<1)^uint64(step>>63)+1)
			last = int64(n - 1)
		}
	}
	for i, k := range keys {
		if numbers == nil || numbers[i] == 0 {
			d = binary.AppendUvarint(d, uint64(len(k)))
		}
	}
	for i, k := range keys {
		if numbers == nil || numbers[i] == 0 {
			d = append(d, k...)
		}
	}
	return d
}

func appendRuns(d []byte, c outbound.Columns) []byte {
	d = binary.AppendUvarint(d, uint64(len(c.Series)))
	var before []int64
	next, decimals := uint32(0), 0
	for at := 0; at < len(c.Series); {
		series := c.Series[at]
		end := at + 1
		for end < len(c.Series) && c.Series[end] == series {
			end++
		}
		times := c.Timestamps[at:end]
		head := len(d)
		d = append(d, 0)
		if series == next {
			d[head] |= headNext
		} else {
			d = binary.AppendUvarint(d, uint64(series))
		}
		if len(times) == len(before) {
			d[head] |= headSameCount
		} else {
			d = binary.AppendUvarint(d, uint64(len(times)))
		}
		if slices.Equal(times, before) {
			d[head] |= headSameTimes
		} else {
			d = appendTimes(d, times, first(before))
		}
		var coding byte
		d, coding = appendValues(d, c.Values[at:end], &decimals)
		d[head] |= coding
		before, next, at = times, series+1, end
	}
	return d
}

// first returns times[0], or 0 if times is empty.
func first(times []int64) int64 {
	if len(times) == 0 {
		return 0
	}
	return times[0]
}

// Decoder decodes writes and reuses the memory of their columns. The zero Decoder is ready for use. It is not safe
// for concurrent use.
type Decoder struct {
	columns outbound.Columns
	numbers []uint32 // memory of columns.Numbers
}

// Write reads the body of a Write. The columns are valid until the next call. Their keys share one allocation, so
// copy a key before keeping it.
func (d *Decoder) Write(_ Header, body []byte) (Identity, outbound.Columns, error) {
	r := newReader(body)
	var identity Identity
	identity, _ = r.origin(&d.columns)
	d.table(&r)
	count := r.Uvarint()
	// A sample takes at least one byte, so this bounds the allocation.
	if r.failed() || count == 0 || count > uint64(len(r.Rest)) || count > metric.BatchSamplesMax {
		return Identity{}, outbound.Columns{}, ErrMalformed
	}
	d.runs(&r, int(count))
	d.columns.Identities = nil
	if d.columns.Rule.IsMerge() {
		d.columns.Identities = r.identities(int(count))
	}
	if r.failed() || len(r.Rest) != 0 {
		return Identity{}, outbound.Columns{}, ErrMalformed
	}
	return identity, d.columns, nil
}

// DecodeOpening returns the Opening of a Write with header h, false if it has none or cannot be decoded.
func DecodeOpening(h Header, body []byte) (Opening, bool) {
	r := newReader(body)
	r.mode()
	if h.Kind != Write || h.Version < 4 || len(r.Rest) == 0 || r.Rest[0]&flagOpening == 0 {
		return Opening{}, false
	}
	_, opening := r.origin(&outbound.Columns{})
	return opening, !r.failed()
}

// origin reads the fields before the series of a Write, and sets those of c that the flags stand for.
func (r *reader) origin(c *outbound.Columns) (identity Identity, opening Opening) {
	mode := r.mode()
	flags := r.Byte()
	ofRule := flags & (flagReplace | flagSlot | flagKeepValues)
	if flags&flagOpening != 0 {
		ofRule &^= flagKeepValues // The bit is flagWhole.
	}
	hasKey := flags&(flagIdentity|flagOpening) != 0
	if flags&(flagIdentity|flagOpening) == flagIdentity|flagOpening ||
		(flags&flagOpening == 0 && flags&(flagOnlyKnown|flagAlso) != 0) {
		r.fail()
	}
	if flags&flagIdentity != 0 {
		home, number := r.Uvarint(), r.Uvarint()
		if home >= shard.CountMax || number == 0 {
			r.fail()
		}
		identity = Identity{Home: shard.ID(home), Number: number}
	}
	if flags&flagOpening != 0 {
		opening.Whole, opening.OnlyKnown = flags&flagWhole != 0, flags&flagOnlyKnown != 0
		copy(opening.Key[:], r.Take(len(opening.Key)))
		copy(opening.Digest[:], r.Take(len(opening.Digest)))
		opening.Received = metric.Timestamp(r.Varint())
		if !validTimestamp(int64(opening.Received), 1) {
			r.fail()
		}
	}
	if flags&flagAlso != 0 {
		copy(opening.Also[:], r.Take(len(opening.Also)))
	}
	c.Rule = r.rule(ofRule)
	if (hasKey && c.Rule.ExcludesKey()) || (mode != 0 && c.Rule != write.Append) {
		r.fail()
	}
	if mode != 0 {
		c.Rule = write.Merge(mode)
	}
	c.Limits = outbound.SeriesLimits{}
	if flags&flagLimits != 0 {
		c.Limits = outbound.SeriesLimits{Shard: r.limit(), Metric: r.limit()}
	}
	return identity, opening
}

// limit reads a limit of series.
func (r *reader) limit() int {
	n := r.Uvarint()
	if n > numberMax {
		r.fail()
	}
	return int(n)
}

// table reads the series into Keys and Numbers.
func (d *Decoder) table(r *reader) {
	told := d.tableNumbers(r)
	if r.failed() {
		return
	}
	d.columns.Keys = resize(d.columns.Keys, len(d.numbers))
	d.columns.Numbers = d.numbers
	if told == 0 {
		d.columns.Numbers = nil
	}
	if told == len(d.numbers) {
		clear(d.columns.Keys)
		return
	}
	d.keys(r, d.columns.Numbers)
}

// tableNumbers reads the numbers with which a table begins, and returns how many series have one.
func (d *Decoder) tableNumbers(r *reader) int {
	count := r.Uvarint()
	if r.failed() || count == 0 || count > uint64(len(r.Rest)) {
		r.fail()
		return 0
	}
	d.numbers = resize(d.numbers, int(count))
	last, told := int64(0), 0
	for i := range d.numbers {
		z := r.Uvarint()
		if z == 0 {
			d.numbers[i] = 0
			continue
		}
		z--
		last += int64(z>>1) ^ -int64(z&1)
		if last < 0 || last > numberMax {
			r.fail()
			return 0
		}
		d.numbers[i] = uint32(last) + 1
		told++
	}
	return told
}

// numberMax is the greatest series number: 1 + number must fit into 32 bits.
const numberMax = 1<<32 - 2

// keys reads the keys of the series without a number. numbers may be nil.
func (d *Decoder) keys(r *reader, numbers []uint32) {
	lengths := *r
	total := uint64(0)
	for i := range d.columns.Keys {
		if numbers != nil && numbers[i] > 0 {
			continue
		}
		n := r.Uvarint()
		if n == 0 || n > metric.SeriesKeyBytesMax {
			r.fail()
			return
		}
		total += n
	}
	if total > uint64(len(r.Rest)) {
		r.fail()
		return
	}
	block := r.Take(int(total))
	if r.failed() {
		return
	}
	text := string(block) // one copy for all keys
	for i := range d.columns.Keys {
		if numbers != nil && numbers[i] > 0 {
			d.columns.Keys[i] = ""
			continue
		}
		n := lengths.Uvarint()
		d.columns.Keys[i] = text[:n]
		text = text[n:]
	}
}

func (d *Decoder) runs(r *reader, count int) {
	c := &d.columns
	c.Resize(count)
	var before []int64
	next := uint64(0)
	for at := 0; at < count; {
		head := r.Byte()
		series, samples := next, uint64(len(before))
		if head&headNext == 0 {
			series = r.Uvarint()
		}
		if head&headSameCount == 0 {
			samples = r.Uvarint()
		}
		if r.failed() || head&^headKnown != 0 || series >= uint64(len(c.Keys)) || samples == 0 ||
			samples > uint64(count-at) {
			r.fail()
			return
		}
		end := at + int(samples)
		times := c.Timestamps[at:end]
		switch {
		case head&headSameTimes == 0:
			r.times(times, first(before))
		case len(before) == len(times):
			copy(times, before)
		default:
			r.fail()
		}
		r.values(c.Values[at:end], head&headCoding)
		if r.failed() {
			return
		}
		run := c.Series[at:end]
		for i := range run {
			run[i] = uint32(series)
		}
		before, next, at = times, series+1, end
	}
}
