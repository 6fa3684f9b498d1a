package apply

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/decbuf"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// stateVersion is the format of a ledger's bytes; version 1, of release 301cb36, is still read.
const stateVersion = 2

// outboxVersion is stateVersion followed by an outbox.State. Only a shard that has had a destination writes it.
const outboxVersion = 3

// errState means that stored bytes are not a ledger.
var errState = fault.New(fault.Corrupt, "machine_state_corrupt",
	"the shard's stored sessions and keys fail their check")

// encode returns the ledger's bytes, equal for equal ledgers: every list is in the order of its
// touches, forgotten by shard. Log time and the data of pages are not part of them but of outbound.AppliedState.
//
//	version                          byte
//	newest session, number, page     uvarint each
//	unused sessions                  uvarint count, each: id, touched
//	sessions                         uvarint count, each: id, touched, floor,
//	                                 taken: uvarint words, 8 bytes little endian each,
//	                                   bit i of the sequence floor+i
//	                                 others: uvarint count, each: sequence-floor uvarint, verdict byte
//	recent keys                      uvarint count, each: id (16), digest (8), touched, number,
//	                                 received varint, stored+1 or 0 while open
//	pages of older keys              uvarint count, each: number, entries, newest touched, CRC-32C
//	spans of identities              uvarint count, each: begun, newest, then either a page as above or
//	                                 0 and what span.encode writes
//	forgotten                        uvarint count, each: home, number
//
// Numbers are uvarints, times nanoseconds of log time. Version 1 had no pages: a digest had 32 bytes, and
// behind the keys stood, in place of pages and spans, the identities: uvarint count, each: home, number,
// touched.
func (l *ledger) encode() []byte {
	b := make([]byte, 0, 64+24*l.sessions.len()+48*l.keys.recent.len())
	b = append(b, stateVersion)
	b = appendUvarints(b, l.sessionLast, l.numberLast, l.pageLast, uint64(l.unused.len()))
	for e := l.unused.oldest; e != nil; e = e.newer {
		b = appendUvarints(b, e.key, uint64(e.touched))
	}
	b = binary.AppendUvarint(b, uint64(l.sessions.len()))
	for e := l.sessions.oldest; e != nil; e = e.newer {
		b = appendUvarints(b, e.key, uint64(e.touched))
		b = e.value.encode(b)
	}
	b = l.keys.encode(b)
	b = l.identities.encode(b)
	b = binary.AppendUvarint(b, uint64(len(l.forgotten)))
	for _, home := range slices.Sorted(maps.Keys(l.forgotten)) {
		b = appendUvarints(b, uint64(home), l.forgotten[home])
	}
	if !l.outbox.IsZero() {
		b[0] = outboxVersion
		b = l.outbox.Append(b)
	}
	return b
}

func (r *keyring) encode(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(r.recent.len()))
	for e := r.recent.oldest; e != nil; e = e.newer {
		b = append(b, e.key[:]...)
		b = append(b, e.value.digest[:]...)
		b = appendUvarints(b, uint64(e.touched), e.value.number)
		b = binary.AppendVarint(b, int64(e.value.received))
		b = binary.AppendUvarint(b, e.value.storedOrOpen())
	}
	b = binary.AppendUvarint(b, uint64(len(r.pages)))
	for i := range r.pages {
		b = r.pages[i].encode(b)
	}
	return b
}

func (s *identities) encode(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s.spans)))
	for _, x := range s.spans {
		b = appendUvarints(b, uint64(x.begun), uint64(x.newest))
		if x.page.Number > 0 {
			b = x.page.encode(b)
			continue
		}
		b = x.encode(append(b, 0))
	}
	return b
}

func (p *page) encode(b []byte) []byte {
	return appendUvarints(b, p.Number, uint64(p.entries), uint64(p.newest), uint64(p.sum))
}

func appendUvarints(b []byte, values ...uint64) []byte {
	for _, v := range values {
		b = binary.AppendUvarint(b, v)
	}
	return b
}

func (w *window) encode(b []byte) []byte {
	b = binary.AppendUvarint(b, w.floor)
	var words [len(w.taken)]uint64
	used := 0
	for i := range uint64(command.WindowMax) {
		if s := w.floor + i; w.taken[s%command.WindowMax/64]&(1<<(s%64)) != 0 {
			words[i/64] |= 1 << (i % 64)
			used = int(i/64) + 1
		}
	}
	b = binary.AppendUvarint(b, uint64(used))
	for _, word := range words[:used] {
		b = binary.LittleEndian.AppendUint64(b, word)
	}
	b = binary.AppendUvarint(b, uint64(len(w.others)))
	for _, o := range w.others {
		b = binary.AppendUvarint(b, o.sequence-w.floor)
		b = append(b, byte(o.verdict))
	}
	return b
}

// decodeLedger reads what encode wrote, and the pages that it names. No bytes at all are the ledger of a
// new shard.
func decodeLedger(ctx context.Context, state outbound.AppliedState, limits Limits, pages pageStore) (*ledger, error) {
	l := newLedger(limits, pages)
	l.now = state.LogTime
	l.keys.expired = l.now - limits.KeyAgeMax
	data := state.Machine
	if len(data) == 0 {
		return l, nil
	}
	if data[0] < 1 || data[0] > outboxVersion {
		return nil, errState.WithCause(fmt.Errorf("version %d, want up to %d", data[0], outboxVersion))
	}
	r := &stateReader{version: data[0], Reader: decbuf.Reader{Rest: data[1:]}, now: l.now, pages: state.Pages}
	if err := l.decodeUpToOutbox(ctx, r); err != nil {
		return nil, err
	}
	if r.version == outboxVersion {
		l.outbox = outbox.ReadState(&r.Reader)
	}
	if r.Err() == nil && len(r.Rest) != 0 {
		r.fail("bytes behind the end")
	}
	if r.Err() != nil {
		return nil, errState.WithCause(r.Err())
	}
	return l, nil
}

// MachineOfNewCluster returns state.Machine without the outbox, whose records and destinations belong to the former
// cluster. It does not need state.Pages.
func MachineOfNewCluster(ctx context.Context, state outbound.AppliedState) ([]byte, error) {
	data := state.Machine
	if len(data) == 0 || data[0] != outboxVersion {
		return data, nil
	}
	r := &stateReader{version: data[0], Reader: decbuf.Reader{Rest: data[1:]}, now: state.LogTime, skipsPages: true}
	if err := newLedger(Limits{}, pageStore{}).decodeUpToOutbox(ctx, r); err != nil {
		return nil, err
	}
	if r.Err() != nil {
		return nil, errState.WithCause(r.Err())
	}
	return append([]byte{stateVersion}, data[1:len(data)-len(r.Rest)]...), nil
}

// decodeUpToOutbox reads what is between the version and the outbox. The caller checks r.Err.
func (l *ledger) decodeUpToOutbox(ctx context.Context, r *stateReader) error {
	l.sessionLast, l.numberLast = r.Uvarint(), r.Uvarint()
	if r.version > 1 {
		l.pageLast = r.Uvarint()
	}
	for range r.count() {
		id := r.Uvarint()
		addOnce(r, &l.unused, id, struct{}{}, r.touched())
	}
	for range r.count() {
		id, touched := r.Uvarint(), r.touched()
		addOnce(r, &l.sessions, id, r.window(), touched)
	}
	for range r.count() {
		var id command.KeyID
		r.bytes(id[:])
		touched, k := r.key()
		addOnce(r, &l.keys.recent, id, k, touched)
	}
	if r.version == 1 {
		r.identitiesOfVersion1(l)
	} else if err := l.decodePages(ctx, r); err != nil {
		return err
	}
	for range r.count() {
		home := r.home()
		l.forgotten[home] = r.Uvarint()
	}
	return nil
}

// decodePages reads the pages of keys and the spans of identities.
func (l *ledger) decodePages(ctx context.Context, r *stateReader) error {
	for range r.count() {
		p := r.page(r.Uvarint())
		if r.Err() != nil {
			return errState.WithCause(r.Err())
		}
		if r.skipsPages {
			continue
		}
		data, err := l.pages.data(ctx, &p)
		if err == nil {
			err = l.keys.addPage(p, data, l.limits.PageKeys)
		}
		if err != nil {
			return err
		}
	}
	for range r.count() {
		x := &span{begun: r.touched(), newest: r.touched()}
		content := r
		if number := r.Uvarint(); number > 0 {
			x.page = r.page(number)
			if r.Err() != nil {
				return errState.WithCause(r.Err())
			}
			if r.skipsPages {
				continue
			}
			data, err := l.pages.data(ctx, &x.page)
			if err != nil {
				return err
			}
			content = &stateReader{Reader: decbuf.Reader{Rest: data}}
		}
		x.decode(content)
		if content.Err() != nil {
			return errState.WithCause(content.Err())
		}
		l.identities.spans = append(l.identities.spans, x)
		l.identities.count += x.count
	}
	return nil
}

// identitiesOfVersion1 reads the identities as release 301cb36 wrote them, one by one, in the order in which they were
// applied.
func (r *stateReader) identitiesOfVersion1(l *ledger) {
	before := time.Duration(0)
	for range r.count() {
		i := command.Identity{Home: r.home(), Number: r.Uvarint()}
		touched := r.touched()
		if touched < before || l.identities.has(i) {
			r.fail("identities out of order")
		}
		if r.Err() != nil {
			return
		}
		l.identities.add(i, touched, l.spanWidth())
		before = touched
	}
}

// addOnce adds an entry that must be new and not older than the one before.
func addOnce[K comparable, V any](r *stateReader, a *aging[K, V], key K, value V, touched time.Duration) {
	if a.get(key) != nil || a.newest != nil && a.newest.touched > touched {
		r.fail("entries out of order")
	}
	if r.Err() == nil {
		a.add(key, value, touched)
	}
}
