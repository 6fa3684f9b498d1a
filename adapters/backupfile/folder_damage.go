package backupfile

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const readBackBytesDefault = 512 << 20

// findDamage checks the presence and size of all files that manifests name, and the content of some.
func (r *run) findDamage(ctx context.Context, found inventory) error {
	files := maps.Clone(found.named)
	for _, file := range found.unnamed() {
		if file.isSealed() { // This backup may use it.
			files[file.name] = file
		}
	}
	r.recheck(ctx, files)
	names := slices.Sorted(maps.Keys(files))
	next, wasRead := slices.BinarySearch(names, r.previous.ReadBack)
	if wasRead {
		next++
	}
	var rotation []member
	for _, name := range slices.Concat(names[next:], names[:next]) {
		if r.damaged[name] {
			continue
		}
		switch present, err := r.objects.isPresent(ctx, files[name], found.listed); {
		case err != nil:
			return err
		case present:
			rotation = append(rotation, files[name])
		default:
			r.damaged[name] = true
		}
	}
	r.readBack(ctx, rotation)
	r.record.Damaged = slices.Sorted(maps.Keys(r.damaged))
	for _, name := range r.record.Damaged {
		if _, named := found.named[name]; named {
			r.reported = append(r.reported, name)
		}
	}
	return nil
}

// isPresent reports whether a file is listed with its size, or else exists although the listing lacks it.
func (o folderObjects) isPresent(ctx context.Context, file member, listed map[string]int64) (bool, error) {
	size, ok := listed[file.name]
	switch {
	case !ok:
		return o.exists(ctx, file.name)
	case size != file.bytes: // The listing may be from before a repair.
		return o.isIntact(ctx, file)
	}
	return true, nil
}

// isIntact reads a file, and reports whether it has its content.
func (o folderObjects) isIntact(ctx context.Context, file member) (bool, error) {
	err := o.copyFile(ctx, io.Discard, file)
	if isCorrupt(err) {
		return false, nil
	}
	return err == nil, err
}

// recheck reads the files that the previous run has found damaged or unreadable. It has no budget: most were repaired
// since, and must not be replaced again.
func (r *run) recheck(ctx context.Context, files map[string]member) {
	for _, name := range append([]string{r.previous.Unreadable}, r.previous.Damaged...) {
		file, ok := files[name]
		if !ok {
			continue
		}
		if intact, _ := r.objects.isIntact(ctx, file); !intact { // A second failure counts as damage.
			r.damaged[name] = true
		}
	}
}

// readBack continues the rotation. A read error ends it: that may be a bad sector, or trouble that passes.
func (r *run) readBack(ctx context.Context, files []member) {
	budget := cmp.Or(r.folder.ReadBackBytes, readBackBytesDefault)
	for _, file := range files {
		if budget <= 0 {
			return
		}
		budget -= file.bytes
		r.record.ReadBack = file.name
		intact, err := r.objects.isIntact(ctx, file)
		if err != nil {
			r.record.Unreadable = file.name
			r.readErr = err
			return
		}
		if !intact {
			r.damaged[file.name] = true
		}
	}
}

// describeDamage returns what findDamage has found and what came of it, or "".
func (r *run) describeDamage(ctx context.Context) string {
	var findings []string
	if len(r.reported) > 0 {
		findings = append(findings, r.describeRepairs(ctx))
	}
	if r.readErr != nil {
		findings = append(findings, "an older file could not be read back, and the next backup replaces it "+
			"if that happens again: "+outbound.FaultOf(r.readErr).Message())
	}
	return strings.Join(findings, "; ")
}

// describeRepairs says how many files were repaired, and which backups stay broken.
func (r *run) describeRepairs(ctx context.Context) string {
	repaired := 0
	for _, name := range r.reported {
		if r.stored[name] {
			repaired++
		}
	}
	text := fmt.Sprintf("%d older file(s) were damaged or missing, first %s, and %d of them were uploaded again",
		len(r.reported), r.objects.url(r.reported[0]), repaired)
	isLost := func(file member) bool { return r.damaged[file.name] && !r.stored[file.name] }
	var broken []string
	for _, name := range r.record.Manifests {
		// Pruning has removed or reported the manifests that fail here.
		if stored, err := r.objects.readManifest(ctx, name); err == nil && slices.ContainsFunc(stored.files(), isLost) {
			broken = append(broken, name)
		}
	}
	if len(broken) > 0 {
		text += "; the cluster no longer has the others, so these backups cannot be restored: " +
			strings.Join(broken, ", ")
	}
	return text
}
