package apply

const (
	// A bloom begins with bloomBlocksFirst blocks, and each further level has twice as many: 16 MiB in all.
	bloomBlocksFirst = 1 << 10
	bloomLevelsMax   = 8
	// bloomKeysPerBlock gives a key 32 bits, so that a level errs about twice in 100,000 lookups.
	bloomKeysPerBlock = 16
)

// bloom is a Bloom filter of hashes that grows with them. Once it has all levels, further keys raise its error rate.
// The zero value is empty.
type bloom struct {
	levels [][]bloomBlock
	keys   int // in the last level
}

// bloomBlock is a cache line. A key has one bit in each of its words.
type bloomBlock [8]uint64

func (b *bloom) add(hash uint64) {
	if n := len(b.levels); n == 0 || (n < bloomLevelsMax && b.keys == bloomKeysPerBlock*len(b.levels[n-1])) {
		b.levels = append(b.levels, make([]bloomBlock, bloomBlocksFirst<<n))
		b.keys = 0
	}
	b.keys++
	level := b.levels[len(b.levels)-1]
	block := &level[hash&uint64(len(level)-1)]
	for i, bit := range bloomBitsOf(hash) {
		block[i] |= bit
	}
}

// mayHave reports false only for a hash that was not added.
func (b *bloom) mayHave(hash uint64) bool {
	bits := bloomBitsOf(hash)
	for _, level := range b.levels {
		block := &level[hash&uint64(len(level)-1)]
		var lacking uint64
		for i, bit := range bits {
			lacking |= bit &^ block[i]
		}
		if lacking == 0 {
			return true
		}
	}
	return false
}

func bloomBitsOf(hash uint64) (bits bloomBlock) {
	hash = mix(hash)
	for i := range bits {
		bits[i] = 1 << (hash % 64)
		hash /= 64
	}
	return bits
}

// mix is the finalizer of SplitMix64: each bit of the result depends on all of x.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xBF58476D1CE4E5B9
	x = (x ^ x>>27) * 0x94D049BB133111EB
	return x ^ x>>31
}
