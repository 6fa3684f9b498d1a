package apply

import (
	"context"
	"math/bits"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// key is what is remembered of an idempotency key.
type key struct {
	digest   command.Digest
	number   uint64
	received metric.Timestamp
	finished bool
	stored   uint64
}

func (k key) record() command.KeyRecord {
	return command.KeyRecord{Number: k.number, Received: k.received, Finished: k.finished, Stored: k.stored}
}

// storedOrOpen is how stored and finished are written: 0 while open.
func (k key) storedOrOpen() uint64 {
	if !k.finished {
		return 0
	}
	return k.stored + 1
}

// withStored returns the key with what storedOrOpen returned.
func (k key) withStored(stored uint64) key {
	k.finished, k.stored = stored > 0, max(stored, 1)-1
	return k
}

// keyring holds the idempotency keys whose home is this shard. The newest are in a map. Older ones are in pages in
// storage, of which only an index stays in memory. A key in a page that is touched again gets a new entry, and the
// newest entry wins.
type keyring struct {
	recent  aging[command.KeyID, key]
	pages   []page // of the older ones, ascending
	inPages int    // keys
	fresh   int    // pages since the last cut, whose data is in memory until the next one
	dropped int    // pages
	indexes []pagesIndex
	expired time.Duration // what was last touched then or before is forgotten
}

// pagesIndex is the index of the pages from the first on, counted from the ring's beginning.
type pagesIndex struct {
	*keyIndex
	first int
}

func newKeyring() keyring { return keyring{recent: newAging[command.KeyID, key]()} }

// len counts the keys, and those that were touched again twice.
func (r *keyring) len() int { return r.recent.len() + r.inPages }

// expire drops the keys last touched at or before limit. Those that remain in a page are skipped by find.
func (r *keyring) expire(limit time.Duration) {
	r.expired = limit
	r.recent.expire(limit, nil)
	for len(r.pages) > 0 && r.pages[0].newest <= limit {
		r.inPages -= r.pages[0].entries
		r.pages[0] = page{}
		r.pages = r.pages[1:]
		r.dropped++
	}
	for len(r.indexes) > 0 && r.indexes[0].first+r.indexes[0].pages <= r.dropped {
		r.indexes[0] = pagesIndex{}
		r.indexes = r.indexes[1:]
	}
}

// find returns a key that has not expired.
func (r *keyring) find(ctx context.Context, pages *pageStore, id command.KeyID) (key, bool, error) {
	if e := r.recent.get(id); e != nil {
		return e.value, true, nil
	}
	if len(r.indexes) == 0 {
		return key{}, false, nil
	}
	hash := hashKey(id)
	for _, x := range slices.Backward(r.indexes) {
		for candidates := x.find(hash); candidates != 0; {
			newest := bits.Len64(candidates) - 1
			candidates &^= 1 << newest
			at := x.first + newest - r.dropped
			if at < 0 {
				break
			}
			k, touched, ok, err := findInPage(ctx, pages, &r.pages[at], id)
			if ok || err != nil {
				return k, ok && touched > r.expired, err
			}
		}
	}
	return key{}, false, nil
}

func findInPage(
	ctx context.Context, pages *pageStore, p *page, id command.KeyID,
) (k key, touched time.Duration, ok bool, err error) {
	data, err := pages.data(ctx, p)
	if err != nil {
		return key{}, 0, false, err
	}
	opened, err := openKeyPage(data)
	if err != nil {
		return key{}, 0, false, err
	}
	return opened.find(id)
}

// put sets a key that is touched now.
func (r *keyring) put(id command.KeyID, k key, now time.Duration) {
	if e := r.recent.get(id); e != nil {
		e.value = k
		r.recent.touch(e, now)
		return
	}
	r.recent.add(id, k, now)
}

// seal makes a page of the oldest count recent keys.
func (r *keyring) seal(count int, number uint64) error {
	data := encodeKeys(r.recent.oldest, count)
	newest := time.Duration(0)
	for range count {
		newest = r.recent.oldest.touched
		r.recent.remove(r.recent.oldest)
	}
	r.fresh++
	return r.addPage(newPage(number, data, count, newest), data, count)
}

// addPage adds the next page with its data; pages mostly have pageKeys keys.
func (r *keyring) addPage(p page, data []byte, pageKeys int) error {
	opened, err := openKeyPage(data)
	if err != nil {
		return err
	}
	keys := len(opened.ids) / idBytes
	if keys != p.entries {
		return errState.WithCause(errPage)
	}
	if n := len(r.indexes); n == 0 || !r.indexes[n-1].fits(keys) {
		r.indexes = append(r.indexes, pagesIndex{
			keyIndex: newKeyIndex(max(keys, pageKeys*indexPagesMax)), first: r.dropped + len(r.pages),
		})
	}
	x := r.indexes[len(r.indexes)-1]
	x.pages++
	for ids := opened.ids; len(ids) > 0; ids = ids[idBytes:] {
		x.add(hashKey(command.KeyID(ids[:idBytes])))
	}
	r.pages = append(r.pages, p)
	r.inPages += p.entries
	return nil
}
