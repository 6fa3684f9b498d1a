package command

import "encoding/binary"

// A gateway without a replica of a shard wraps its writes in an envelope, from format level 4 on. The receiving node
// removes the envelope, which never enters a log. If the write has keys, that node wraps the outcome, too:
//
//	command:  forwardedMark | epoch of the numbers in the write, or zeros | command
//	outcome:  forwardedMark | epoch | count, then each number as a zigzag difference to the one before | outcome
//
// An epoch is 8 bytes for the process and 4 for its local epoch.
const (
	forwardedMark = 0xff // no version of a command or an outcome
	envelopeBytes = 1 + 8 + 4
)

// Epoch identifies the table in one process's memory from which series numbers were read. Numbers are valid as long as
// that table is: a shard that was rebuilt from an older copy may have given them to other series. The zero Epoch stands
// for no numbers.
type Epoch struct {
	Process uint64 // random
	Local   uint32 // see outbound.ShardWriter.SeriesEpoch
}

func appendEnvelope(dst []byte, e Epoch) []byte {
	dst = binary.LittleEndian.AppendUint64(append(dst, forwardedMark), e.Process)
	return binary.LittleEndian.AppendUint32(dst, e.Local)
}

// Forward makes Seal wrap the current body in an envelope. epoch is that of its series numbers.
func (f *Frame) Forward(epoch Epoch) { f.forwarded, f.epoch = true, epoch }

// IsForwarded reports whether a command or an outcome is in an envelope.
func IsForwarded(data []byte) bool { return len(data) >= envelopeBytes && data[0] == forwardedMark }

// Unwrap returns the epoch and the content of an envelope. Other data is returned as it is.
func Unwrap(data []byte) (Epoch, []byte) {
	if !IsForwarded(data) {
		return Epoch{}, data
	}
	e := Epoch{Process: binary.LittleEndian.Uint64(data[1:]), Local: binary.LittleEndian.Uint32(data[9:])}
	return e, data[envelopeBytes:]
}

// WrapOutcome returns an outcome together with the numbers of its write's series; see Outcome.Numbers.
func WrapOutcome(outcome []byte, epoch Epoch, numbers []uint32) []byte {
	data := appendEnvelope(make([]byte, 0, envelopeBytes+2*len(numbers)+len(outcome)), epoch)
	data = appendUvarint(data, uint64(len(numbers)))
	last := int64(0)
	for _, n := range numbers {
		data = appendVarint(data, int64(n)-last)
		last = int64(n)
	}
	return append(data, outcome...)
}

// decodeWrappedOutcome reads what WrapOutcome has written.
func decodeWrappedOutcome(data []byte) (Outcome, error) {
	epoch, data := Unwrap(data)
	r := newReader(data)
	count := r.Uvarint()
	if r.failed() || count > uint64(len(r.Rest)) || epoch.Local == 0 {
		return Outcome{}, ErrMalformed
	}
	numbers, last := make([]uint32, count), int64(0)
	for i := range numbers {
		last += r.Varint()
		if last < 0 || last > numberMax+1 {
			r.fail()
		}
		numbers[i] = uint32(last)
	}
	if r.failed() || IsForwarded(r.Rest) {
		return Outcome{}, ErrMalformed
	}
	o, err := DecodeOutcome(r.Rest)
	if err == nil {
		o.Epoch, o.Numbers = epoch, numbers
	}
	return o, err
}
