package command

import (
	"math"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// From format level 6 on a Write may be a merge. Its body is then:
//
//	mergePrefix, mode               bytes
//	the body of any other Write
//	0, or 1 with identities         byte
//	with those, for each sample:
//	  2 × its copy, + 1 with an ID  uvarint
//	  the ID                        see metric.EventID.Packed

// mergePrefix would be invalid as the flags of a Write.
const mergePrefix = 0xFF

func (f *Frame) beginWrite(mode merge.Mode) {
	f.begin(Write)
	if mode != 0 {
		f.data = append(f.data, mergePrefix, byte(mode))
	}
}

func (r *reader) mode() merge.Mode {
	if len(r.Rest) == 0 || r.Rest[0] != mergePrefix {
		return 0
	}
	r.Byte()
	mode := merge.Mode(r.Byte())
	if mode < merge.Append || mode > merge.History {
		r.fail()
	}
	return mode
}

func appendIdentities(d []byte, identities []merge.Identity) []byte {
	d = append(d, flag(len(identities) > 0, 1))
	for _, one := range identities {
		d = appendUvarint(d, uint64(one.Copy)<<1|uint64(flag(!one.ID.IsZero(), 1)))
		d = append(d, one.ID.Packed()...)
	}
	return d
}

func (r *reader) identities(count int) []merge.Identity {
	if r.upTo(1) == 0 {
		return nil
	}
	identities := make([]merge.Identity, count)
	for i := range identities {
		head := r.upTo(1<<33 - 1)
		identities[i].Copy = uint32(head >> 1)
		if head&1 == 0 {
			continue
		}
		identities[i].ID = metric.UnpackEventID(r.Rest)
		if identities[i].ID.IsZero() {
			r.fail()
		}
		r.Take(len(identities[i].ID.Packed()))
	}
	return identities
}

// appendMergeResult appends the two counts and the number of fates as uvarints, and a byte for each fate.
func appendMergeResult(d []byte, result merge.Result) []byte {
	for _, n := range []int{result.Overwritten, result.Differing, len(result.Fates)} {
		d = appendUvarint(d, uint64(n))
	}
	for _, fate := range result.Fates {
		d = append(d, byte(fate))
	}
	return d
}

func (r *reader) mergeResult() (result merge.Result) {
	result.Overwritten = r.upTo(math.MaxInt)
	result.Differing = r.upTo(metric.BatchSamplesMax)
	for _, b := range r.Take(r.upTo(metric.BatchSamplesMax)) {
		if merge.Fate(b) > merge.Conflict {
			r.fail()
		}
		result.Fates = append(result.Fates, merge.Fate(b))
	}
	return result
}
