package apply

import (
	"bytes"
	"encoding/binary"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/decbuf"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// keyPageVersion is the format of a page of keys, about 32 bytes a key:
//
//	version   byte
//	count     uvarint
//	ids       16 bytes each
//	digests   8 bytes each
//	the rest  each: touched uvarint, number varint, received varint, as differences from the key before;
//	          stored+1 uvarint, or 0 while open
const keyPageVersion = 1

const (
	idBytes     = len(command.KeyID{})
	digestBytes = len(command.Digest{})
)

// encodeKeys writes the first count keys from e on.
func encodeKeys(e *aged[command.KeyID, key], count int) []byte {
	b := make([]byte, 0, 8+count*(idBytes+digestBytes+10))
	b = append(b, keyPageVersion)
	b = binary.AppendUvarint(b, uint64(count))
	first := e
	for range count {
		b = append(b, e.key[:]...)
		e = e.newer
	}
	e = first
	for range count {
		b = append(b, e.value.digest[:]...)
		e = e.newer
	}
	var touched time.Duration
	var before key
	e = first
	for range count {
		b = binary.AppendUvarint(b, uint64(e.touched-touched))
		b = binary.AppendVarint(b, int64(e.value.number-before.number))
		b = binary.AppendVarint(b, int64(e.value.received-before.received))
		b = binary.AppendUvarint(b, e.value.storedOrOpen())
		touched, before = e.touched, e.value
		e = e.newer
	}
	return b
}

// keyPage is a page of keys as it is read.
type keyPage struct {
	ids, digests []byte
	rest         []byte
}

func openKeyPage(data []byte) (keyPage, error) {
	if len(data) == 0 || data[0] != keyPageVersion {
		return keyPage{}, errState.WithCause(errPage)
	}
	r := stateReader{Reader: decbuf.Reader{Rest: data[1:]}}
	n := int(min(r.Uvarint(), uint64(len(data))))
	p := keyPage{ids: r.Take(n * idBytes), digests: r.Take(n * digestBytes)}
	p.rest = r.Rest
	if r.Err() != nil {
		return keyPage{}, errState.WithCause(r.Err())
	}
	return p, nil
}

// find returns a key of the page and when it was touched.
func (p keyPage) find(id command.KeyID) (k key, touched time.Duration, ok bool, err error) {
	at := 0
	for at < len(p.ids) && !bytes.Equal(p.ids[at:at+idBytes], id[:]) {
		at += idBytes
	}
	if at == len(p.ids) {
		return key{}, 0, false, nil
	}
	r := stateReader{Reader: decbuf.Reader{Rest: p.rest}}
	for range at/idBytes + 1 {
		touched += time.Duration(r.Uvarint())
		k.number += uint64(r.Varint())
		k.received += metric.Timestamp(r.Varint())
		k = k.withStored(r.Uvarint())
	}
	if r.Err() != nil {
		return key{}, 0, false, errState.WithCause(r.Err())
	}
	copy(k.digest[:], p.digests[at/idBytes*digestBytes:])
	return k, touched, true, nil
}
