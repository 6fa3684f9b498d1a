package apply

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// page is a page of the ledger's state with what the ledger notes of it.
type page struct {
	outbound.Page
	entries int
	newest  time.Duration // when its last entry was touched
	sum     uint32        // CRC-32C of Data
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func newPage(number uint64, data []byte, entries int, newest time.Duration) page {
	return page{
		Page: outbound.Page{Number: number, Data: data}, entries: entries, newest: newest,
		sum: crc32.Checksum(data, castagnoli),
	}
}

// release drops the data if storage has it.
func (p *page) release(stored uint64) {
	if p.Number <= stored {
		p.Data = nil
	}
}

var errPage = errors.New("a page fails its check")

// pageStore reads the pages that are not in memory any more.
type pageStore struct {
	id     shard.ID
	reader outbound.ShardKeeper
	last   outbound.Page // the one read last: clients that retry an old write mostly retry its neighbours
}

func (s *pageStore) data(ctx context.Context, p *page) ([]byte, error) {
	switch {
	case p.Data != nil:
		return p.Data, nil
	case s.last.Number == p.Number:
		return s.last.Data, nil
	}
	data, err := s.reader.ReadPage(ctx, s.id, p.Number)
	if err != nil {
		return nil, fmt.Errorf("read page %d: %w", p.Number, err)
	}
	if crc32.Checksum(data, castagnoli) != p.sum {
		return nil, errState.WithCause(fmt.Errorf("page %d: %w", p.Number, errPage))
	}
	s.last = outbound.Page{Number: p.Number, Data: data}
	return data, nil
}

// stored returns the number of the newest page that storage has.
func (s *pageStore) stored() uint64 { return s.reader.PagesStored(s.id) }
