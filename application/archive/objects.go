package archive

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	writersPrefix = "writers/"
	indexPrefix   = "index/"
	pinsPrefix    = "pins/"
	daysPrefix    = "day="

	writerName = writersPrefix + "%010d.json"
	indexName  = indexPrefix + "%010d-%020d.json"
	// attemptName begins with the generation and the step in which the attempt began.
	attemptName = "%d-%d-%x"

	// documentBytesMax bounds what is read of an index; the largest state takes a tenth.
	documentBytesMax = 32 << 20
)

// objects are the documents that describe an archive in its store.
type objects struct{ outbound.ObjectStore }

func (c *Config) open(url string) (objects, error) {
	store, err := c.Stores.Open(url)
	return objects{store}, err
}

// writerDocument is the content of an object in writers/.
type writerDocument struct {
	Cluster string `json:"cluster_id"`
}

// names returns the names with a prefix, ascending.
func (o objects) names(ctx context.Context, prefix string) (names []string, err error) {
	err = o.List(ctx, prefix, func(info outbound.ObjectInfo) error {
		names = append(names, info.Name)
		return nil
	})
	slices.Sort(names)
	return names, err
}

func (o objects) read(ctx context.Context, name string) ([]byte, error) {
	r, err := o.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	return io.ReadAll(io.LimitReader(r, documentBytesMax))
}

func (o objects) create(ctx context.Context, name string, data []byte) error {
	return o.Create(ctx, name, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// generation returns the highest generation of writers, or 0 if there is none.
func (o objects) generation(ctx context.Context) (highest uint64, err error) {
	names, err := o.names(ctx, writersPrefix)
	for _, name := range names {
		var generation uint64
		if _, err := fmt.Sscanf(name, writerName, &generation); err == nil {
			highest = max(highest, generation)
		}
	}
	return highest, err
}

// writer returns the id of a generation's cluster.
func (o objects) writer(ctx context.Context, generation uint64) (string, error) {
	name := fmt.Sprintf(writerName, generation)
	data, err := o.read(ctx, name)
	if err != nil {
		return "", err
	}
	var d writerDocument
	if err := json.Unmarshal(data, &d); err != nil {
		return "", o.errForeign(name + " is damaged").WithCause(err)
	}
	return d.Cluster, nil
}

// claim creates a generation. Of several clusters that try, one succeeds.
func (o objects) claim(ctx context.Context, generation uint64, clusterID string) error {
	data, err := json.Marshal(writerDocument{Cluster: clusterID})
	if err != nil {
		return err
	}
	return o.create(ctx, fmt.Sprintf(writerName, generation), data)
}

// errForeign is the error for a store that does not hold what the state expects.
func (o objects) errForeign(why string) *fault.Error {
	return fault.Newf(fault.Conflict, "archive_unrecognized",
		"%s does not hold this cluster's archive: %s; check the mount or the bucket", o.URL(), why)
}

// indexes returns the names of the indexes, the current one last.
func (o objects) indexes(ctx context.Context) ([]string, error) {
	names, err := o.names(ctx, indexPrefix)
	return slices.DeleteFunc(names, func(name string) bool {
		_, err := fmt.Sscanf(name, indexName, new(uint64), new(uint64))
		return err != nil
	}), err
}

func (o objects) index(ctx context.Context, name string) (archive.Index, error) {
	data, err := o.read(ctx, name)
	if err != nil {
		return archive.Index{}, err
	}
	x, err := archive.DecodeIndex(data)
	if err != nil {
		f := fault.From(err)
		return x, f.WithKindAndMessage(f.Kind(), fmt.Sprintf("%s in %s is %s", name, o.URL(), f.Message()))
	}
	return x, nil
}

// current returns the last index, and whether there is one.
func (o objects) current(ctx context.Context) (archive.Index, bool, error) {
	names, err := o.indexes(ctx)
	if err != nil || len(names) == 0 {
		return archive.Index{}, false, err
	}
	x, err := o.index(ctx, names[len(names)-1])
	return x, true, err
}

// put stores an index. Its name stands for its state, so one that exists is as good.
func (o objects) put(ctx context.Context, name string, x archive.Index) error {
	data, err := x.Encode()
	if err == nil {
		err = o.create(ctx, name, data)
	}
	if hasCode(err, outbound.CodeObjectExists) {
		return nil
	}
	return err
}

// pin keeps the versions of a former writer until the operator removes the pin. The hash tells copies of one cluster
// apart, which may have other versions at the same revision.
func (o objects) pin(ctx context.Context, s archive.State) error {
	hash := sha256.Sum256(fmt.Append(nil, s.Versions))
	name := fmt.Sprintf(pinsPrefix+"writer-%d-%d-%.4x.json", s.Generation, s.Revision, hash[:])
	return o.put(ctx, name, archive.Index{State: s})
}
