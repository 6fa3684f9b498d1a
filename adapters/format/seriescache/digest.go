package seriescache

import "hash/maphash"

// digest replaces the encoded name and tags of a series, which would otherwise be most of an entry of the Index.
//
// Risk: a digest is never verified against the bytes, so after a collision this gateway would silently store the
// samples of one series in another. That is accepted because the digest is two 64-bit hashes whose random seeds never
// leave this process: a client cannot construct a collision, and the probability of one among ten million series is 1
// in 10^25.
type digest [2]uint64

// Format is one way to encode series. Equal bytes in different formats are different series.
type Format struct{ seeds [2]maphash.Seed }

// NewFormat returns a format that differs from all others.
func NewFormat() Format {
	return Format{seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}}
}

func (f *Format) digest(head, tail []byte) (d digest) {
	for i, seed := range f.seeds {
		d[i] = maphash.Bytes(seed, head)
		if len(tail) > 0 {
			d[i] = maphash.Comparable(seed, [2]uint64{d[i], maphash.Bytes(seed, tail)})
		}
	}
	return d
}
