package apply

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/decbuf"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// stateReader decodes a ledger.
type stateReader struct {
	decbuf.Reader
	version byte
	now     time.Duration
	pages   []outbound.Page
	// skipsPages says that pages are neither looked up nor read.
	skipsPages bool
}

func (r *stateReader) fail(reason string) { r.Fail(errors.New(reason)) }

func (r *stateReader) bytes(into []byte) { copy(into, r.Take(len(into))) }

// count reads how many entries follow, each of at least a byte.
func (r *stateReader) count() uint64 {
	n := r.Uvarint()
	if n > uint64(len(r.Rest)) {
		r.fail("count too great")
		return 0
	}
	return n
}

func (r *stateReader) touched() time.Duration {
	t := r.Uvarint()
	if t > uint64(max(r.now, 0)) {
		r.fail("time after the log's")
	}
	return time.Duration(t)
}

func (r *stateReader) home() shard.ID {
	h := r.Uvarint()
	if h >= shard.CountMax {
		r.fail("unknown shard")
	}
	return shard.ID(h)
}

func (r *stateReader) key() (time.Duration, key) {
	var k key
	r.bytes(k.digest[:])
	if r.version == 1 {
		r.Take(32 - digestBytes)
	}
	touched := r.touched()
	k.number, k.received = r.Uvarint(), metric.Timestamp(r.Varint())
	return touched, k.withStored(r.Uvarint())
}

// page reads what page.encode wrote behind the number, and looks up the data that came with the state.
func (r *stateReader) page(number uint64) page {
	p := page{entries: int(r.count32()), newest: r.touched(), sum: r.count32()}
	if r.skipsPages {
		return p
	}
	at, found := slices.BinarySearchFunc(r.pages, number, func(p outbound.Page, n uint64) int {
		return cmp.Compare(p.Number, n)
	})
	if !found {
		r.fail("a page is missing")
		return p
	}
	p.Page = r.pages[at]
	return p
}

// count32 reads a number of up to 32 bits.
func (r *stateReader) count32() uint32 {
	n := r.Uvarint()
	if n > math.MaxUint32 {
		r.fail("number too great")
	}
	return uint32(n)
}

func (r *stateReader) window() *window {
	w := newWindow()
	w.floor = r.Uvarint()
	words := r.Uvarint()
	if words > uint64(len(w.taken)) {
		r.fail("window too large")
		return w
	}
	for i := range words {
		var word [8]byte
		r.bytes(word[:])
		bits := binary.LittleEndian.Uint64(word[:])
		for bit := range uint64(64) {
			if s := w.floor + 64*i + bit; bits&(1<<bit) != 0 {
				w.taken[s%command.WindowMax/64] |= 1 << (s % 64)
			}
		}
	}
	for range r.count() {
		sequence := w.floor + r.Uvarint()
		var verdict [1]byte
		r.bytes(verdict[:])
		w.others = append(w.others, verdictAt{sequence: sequence, verdict: command.Verdict(verdict[0])})
	}
	return w
}
