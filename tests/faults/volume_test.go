package faults

import (
	"bytes"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
)

const (
	pageBytes = 4096
	scansMax  = 100
)

// volume tracks what a power cut would leave of a directory tree. It is not safe for concurrent use.
type volume struct {
	path     string
	root     *inode
	inodes   []*inode // in order of discovery
	byNumber map[uint64]*inode
	durable  namespace
}

// inode is a file or directory.
type inode struct {
	file   *os.File // stays open, so that the inode's number is not reused
	isDir  bool
	synced []byte
	// dropped has the offsets of pages whose fsync failed. Linux marks them clean, so they stay readable, but no later
	// fsync stores them unless they are written again.
	dropped map[int]bool
}

// entry is a name in a directory.
type entry struct {
	parent *inode
	name   string
}

// namespace has the entry of each inode that has one. The product makes no hard links.
type namespace map[*inode]entry

// openVolume returns a volume on which all that exists is durable.
func openVolume(path string) *volume {
	v := &volume{path: path, byNumber: map[uint64]*inode{}}
	v.root = v.lookup(path)
	v.durable = v.scan()
	for _, n := range v.inodes {
		n.synced = n.cached()
	}
	return v
}

func (v *volume) close() {
	for _, n := range v.inodes {
		_ = n.file.Close()
	}
}

// lookup returns the inode at a path, or nil if there is none.
func (v *volume) lookup(path string) *inode {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	var stat syscall.Stat_t
	if err := syscall.Fstat(int(file.Fd()), &stat); err != nil {
		panic(err)
	}
	if n := v.byNumber[stat.Ino]; n != nil {
		_ = file.Close()
		return n
	}
	n := &inode{file: file, isDir: stat.Mode&syscall.S_IFDIR != 0, dropped: map[int]bool{}}
	v.byNumber[stat.Ino] = n
	v.inodes = append(v.inodes, n)
	return n
}

// scan returns the entries that processes see. Calls that have passed the hook may still be changing them, so it
// repeats until two results agree.
func (v *volume) scan() namespace {
	var last namespace
	for range scansMax {
		found := namespace{}
		v.scanInto(found, v.root, v.path)
		if last != nil && maps.Equal(found, last) {
			return found
		}
		last = found
	}
	panic("a process that bypasses the hook changes " + v.path)
}

func (v *volume) scanInto(found namespace, dir *inode, path string) {
	children, _ := os.ReadDir(path) // The next scan notices if it was removed.
	for _, child := range children {
		childPath := filepath.Join(path, child.Name())
		if n := v.lookup(childPath); n != nil {
			found[n] = entry{dir, child.Name()}
			if n.isDir {
				v.scanInto(found, n, childPath)
			}
		}
	}
}

// sync makes the content of a file durable, or the entries of a directory.
func (v *volume) sync(n *inode) {
	if !n.isDir {
		n.synced = n.writeBack(func() bool { return true })
		return
	}
	current := v.scan()
	for _, child := range v.inodes {
		if v.durable[child].parent == n || current[child].parent == n {
			v.durable.commit(child, current)
		}
	}
}

// commit gives an inode its current entry. Renames are atomic, so that includes the inode that had this entry before,
// and the one that has replaced it.
func (s namespace) commit(n *inode, current namespace) {
	before := s[n]
	now, exists := current[n]
	if before == now {
		return
	}
	var other *inode
	if exists {
		other = s.find(now)
		s[n] = now
	} else {
		other = current.find(before)
		delete(s, n)
	}
	if other != nil {
		s.commit(other, current)
	}
}

func (s namespace) find(wanted entry) *inode {
	for n, e := range s {
		if e == wanted {
			return n
		}
	}
	return nil
}

// syncedImage returns what a power cut leaves at least.
func (v *volume) syncedImage() image {
	return v.imageOf(v.durable, func(n *inode) []byte { return n.synced })
}

// tornImage returns what is synced, and a random half of the other pages and directory changes.
func (v *volume) tornImage(random *rand.Rand) image {
	survives := func() bool { return random.IntN(2) == 0 }
	names, current := maps.Clone(v.durable), v.scan()
	for _, n := range v.inodes {
		if survives() {
			names.commit(n, current)
		}
	}
	return v.imageOf(names, func(n *inode) []byte { return n.writeBack(survives) })
}

func (v *volume) imageOf(names namespace, content func(*inode) []byte) image {
	m := image{}
	var add func(dir *inode, path string)
	add = func(dir *inode, path string) {
		for _, n := range v.inodes {
			switch e := names[n]; {
			case e.parent != dir:
			case n.isDir:
				m[path+e.name+"/"] = nil
				add(n, path+e.name+"/")
			default:
				m[path+e.name] = content(n)
			}
		}
	}
	add(v.root, "")
	return m
}

// cached returns the content that processes see.
func (n *inode) cached() []byte {
	if n.isDir {
		return nil
	}
	size, err := n.file.Seek(0, io.SeekEnd)
	if err != nil {
		panic(err)
	}
	content := make([]byte, size)
	read, _ := n.file.ReadAt(content, 0) // fewer if it was truncated meanwhile
	return content[:read]
}

// writeBack returns the content on disk after some changes have reached it. survives decides on the size and each page.
func (n *inode) writeBack(survives func() bool) []byte {
	cached := n.cached()
	if bytes.Equal(cached, n.synced) {
		return n.synced
	}
	size := len(n.synced)
	if survives() {
		size = len(cached)
	}
	content := make([]byte, size)
	copy(content, n.synced)
	for at := 0; at < size; at += pageBytes {
		if !n.dropped[at] && survives() {
			copy(content[at:], page(cached, at))
		}
	}
	return content
}

// failSync drops the dirty pages.
func (n *inode) failSync() {
	cached := n.cached()
	for at := 0; at < len(cached); at += pageBytes {
		if !bytes.Equal(page(cached, at), page(n.synced, at)) {
			n.dropped[at] = true
		}
	}
}

// markDirty notes a write. One whose range is unknown has length 0, and counts for all pages.
func (n *inode) markDirty(offset, length int) {
	maps.DeleteFunc(n.dropped, func(at int, _ bool) bool {
		return length == 0 || (at+pageBytes > offset && at < offset+length)
	})
}

func page(content []byte, at int) []byte {
	return content[min(at, len(content)):min(at+pageBytes, len(content))]
}
