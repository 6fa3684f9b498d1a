package offline

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// sealedBeside gives access to the sealed files in the directory of a head. It implements shardfile.SealedFiler.
type sealedBeside struct {
	files  *Files
	folder folder.Dir
	shard  shard.ID
	intact map[shard.SealedFile]bool // those that were checked
}

func (f *Files) sealedBeside(head string, id shard.ID) *sealedBeside {
	return &sealedBeside{files: f, folder: f.folderOf(head), shard: id, intact: map[shard.SealedFile]bool{}}
}

// folderOf returns the directory with the sealed files of a head. A salvaged head uses those of its original.
func (f *Files) folderOf(head string) folder.Dir {
	return folder.Dir{Path: filepath.Dir(cmp.Or(f.originals[head], head))}
}

// check compares a file with its checksum. It returns Corrupt if they differ, or if the file cannot be read.
func (s *sealedBeside) check(ctx context.Context, file shard.SealedFile) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	data := folder.ReadSealed(s.folder, file)
	_, err := io.Copy(io.Discard, data)
	if err = errors.Join(err, data.Close()); err != nil {
		return fault.Wrap(err, fault.Corrupt, "shard_corrupt", "a sealed file of the shard is damaged").
			WithDetail("file", s.folder.Sealed(file))
	}
	return nil
}

// WithSealed implements shardfile.SealedFiler.
func (s *sealedBeside) WithSealed(ctx context.Context, file *shardfile.Sealed, use func(string) error) (bool, error) {
	isIntact, isChecked := s.intact[file.SealedFile]
	if !isChecked {
		err := s.check(ctx, file.SealedFile)
		if err != nil && fault.KindOf(err) != fault.Corrupt {
			return false, err
		}
		isIntact = err == nil
		s.intact[file.SealedFile] = isIntact
	}
	if !isIntact {
		return false, nil
	}
	c, catalog := s.files.conn, file.Catalog(s.shard)
	if err := shardfile.Attach(ctx, c, s.folder.Sealed(file.SealedFile), catalog, "READ_ONLY"); err != nil {
		return true, err
	}
	return true, errors.Join(use(catalog), shardfile.Detach(ctx, c, catalog))
}

// ManifestCopy implements shardfile.SealedFiler.
func (s *sealedBeside) ManifestCopy() ([]shardfile.Run, bool, error) {
	encoded, err := s.folder.ManifestCopy()
	if err != nil || encoded == nil {
		return nil, false, err
	}
	runs, err := shardfile.DecodeManifest(encoded)
	return runs, true, err
}

// Bytes returns the size of a head and of the sealed files beside it, as far as that can be found out.
func Bytes(path string) (bytes int64) {
	d := folder.Dir{Path: filepath.Dir(path)}
	names, _ := d.SealedNames()
	for _, name := range append(names, filepath.Base(path)) {
		if info, err := os.Stat(filepath.Join(d.Path, name)); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}
