package memory

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/adapters/storage/snapshot"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Disk simulates a disk: it keeps the content of every shard as of its last Flush. Tests and the simulation drop a
// Store at any moment and open another one on the same Disk, as after a crash. One Store at a time may use a Disk.
type Disk struct {
	mu struct {
		sync.Mutex
		images   map[shard.ID]image
		received map[shard.ID]received
	}
}

// received is a complete snapshot that is not installed yet.
type received struct {
	manifest snapshot.Manifest
	image    image
}

// image is a shard's durable content. Everything in it is immutable.
type image struct {
	state       outbound.AppliedState
	series      catalog.List
	ended       []catalog.SeriesID // ascending
	retention   memtable.Retention
	generations []*memtable.Generation // without deleted samples
}

// NewDisk returns an empty disk.
func NewDisk() *Disk {
	d := &Disk{}
	d.mu.images = map[shard.ID]image{}
	d.mu.received = map[shard.ID]received{}
	return d
}

// Clone returns an independent copy of the disk.
func (d *Disk) Clone() *Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := NewDisk()
	maps.Copy(c.mu.images, d.mu.images)
	maps.Copy(c.mu.received, d.mu.received)
	return c
}

func (d *Disk) load(id shard.ID) image {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := d.mu.images[id]
	i.state = cloneState(i.state)
	return i
}

func (d *Disk) store(id shard.ID, i image) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.images[id] = i
}

// received returns the shard's received snapshot, if there is one.
func (d *Disk) received(id shard.ID) (received, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r, ok := d.mu.received[id]
	return r, ok
}

func (d *Disk) receive(id shard.ID, r received) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.received[id] = r
}

// install makes the received snapshot the shard's content.
func (d *Disk) install(id shard.ID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.images[id] = d.mu.received[id].image
	delete(d.mu.received, id)
}

// dropOutdated removes a received snapshot that is not newer than the shard.
func (d *Disk) dropOutdated(id shard.ID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.received[id].manifest.Index <= d.mu.images[id].state.Index {
		delete(d.mu.received, id)
	}
}

// destroy removes everything of the shard.
func (d *Disk) destroy(id shard.ID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.mu.images, id)
	delete(d.mu.received, id)
}

// page returns a page of the shard's durable state, or nil if there is none with that number.
func (d *Disk) page(id shard.ID, number uint64) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return pageOf(d.mu.images[id].state.Pages, number)
}

// newestPage returns the greatest number of a page of the shard's durable state.
func (d *Disk) newestPage(id shard.ID) uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	pages := d.mu.images[id].state.Pages
	if len(pages) == 0 {
		return 0
	}
	return pages[len(pages)-1].Number
}

// pageOf returns the data of the page with that number, or nil.
func pageOf(pages []outbound.Page, number uint64) []byte {
	at, found := slices.BinarySearchFunc(pages, number, func(p outbound.Page, n uint64) int {
		return cmp.Compare(p.Number, n)
	})
	if !found {
		return nil
	}
	return pages[at].Data
}

// cloneState returns a copy that shares no slices with s.
func cloneState(s outbound.AppliedState) outbound.AppliedState {
	s.Membership = bytes.Clone(s.Membership)
	s.Machine = bytes.Clone(s.Machine)
	s.Pages = slices.Clone(s.Pages)
	return s
}

// withoutData returns a copy without the data of pages, which callers read when they need it.
func withoutData(s outbound.AppliedState) outbound.AppliedState {
	s = cloneState(s)
	for i := range s.Pages {
		s.Pages[i].Data = nil
	}
	return s
}

// mergeFrom returns the index from which generations should be merged. These are the unflushed ones, from first on, and
// enough before them that each remaining generation has more than twice as many samples as all later ones. So a shard
// has few generations, and a sample is copied a logarithmic number of times.
func mergeFrom(generations []*memtable.Generation, first int) int {
	samples := 0
	for _, g := range generations[first:] {
		samples += g.Samples()
	}
	for first > 0 && generations[first-1].Samples() <= 2*samples {
		first--
		samples += generations[first].Samples()
	}
	return first
}
