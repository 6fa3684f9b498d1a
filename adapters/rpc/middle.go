package rpc

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// The columns of a group with a middle are not compressed. They have the number of samples, and then the time and the
// value of each point, all in 8 bytes and little endian.
const middleHeaderBytes, middlePointBytes = 8, 16

func encodeMiddle(m *rangefunc.Middle) []byte {
	times, values, samples := m.Points()
	raw := make([]byte, 0, middleHeaderBytes+middlePointBytes*len(times))
	raw = binary.LittleEndian.AppendUint64(raw, uint64(samples))
	for i, at := range times {
		raw = binary.LittleEndian.AppendUint64(raw, uint64(at))
		raw = binary.LittleEndian.AppendUint64(raw, math.Float64bits(values[i]))
	}
	return raw
}

// decodeMiddle returns the middle of a series in a part of q.
func decodeMiddle(raw []byte, q rangefunc.Query, part int) (*rangefunc.Middle, error) {
	points := len(raw) / middlePointBytes
	if points == 0 || len(raw)%middlePointBytes != middleHeaderBytes {
		return nil, errMessage
	}
	samples := int(binary.LittleEndian.Uint64(raw))
	times, values := make([]int64, points), make([]float64, points)
	for i := range times {
		point := raw[middleHeaderBytes+middlePointBytes*i:]
		times[i] = int64(binary.LittleEndian.Uint64(point))
		values[i] = math.Float64frombits(binary.LittleEndian.Uint64(point[8:]))
	}
	span := q.Samples().Selectors()[part].Range.Interval()
	if samples < points || !slices.IsSorted(times) || !span.Contains(times[0]) || !span.Contains(times[points-1]) {
		return nil, errMessage
	}
	return q.RestoreMiddle(times, values, samples)
}
