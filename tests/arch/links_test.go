package arch

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestDocumentLinksResolve checks the links from each document to other files and headings. The files must
// also be in the package and the release archive.
func TestDocumentLinksResolve(t *testing.T) {
	shipped := copyManual(t)
	link := regexp.MustCompile(`\]\(([^)\s]*)\)`)
	followed := 0
	for _, name := range trackedFiles(t) {
		if filepath.Ext(name) != ".md" {
			continue
		}
		for _, m := range link.FindAllStringSubmatch(read(t, name), -1) {
			target, heading, _ := strings.Cut(m[1], "#")
			if strings.Contains(target, "://") {
				continue
			}
			followed++
			path := filepath.Join(filepath.Dir(name), target)
			if target == "" {
				path = name
			}
			if _, err := os.Stat(filepath.Join(root(t), path)); err != nil {
				t.Errorf("%s links to %s: %v", name, m[1], err)
			} else if _, err := os.Stat(filepath.Join(shipped, path)); err != nil {
				t.Errorf("%s links to %s, which git does not track or deploy/manual.sh does not copy", name, m[1])
			} else if heading != "" && !hasHeading(read(t, path), heading) {
				t.Errorf("%s links to %s, which has no such heading", name, m[1])
			}
		}
	}
	if followed < 20 {
		t.Errorf("followed %d links, want those of all documents", followed)
	}
}

// copyManual returns a directory with the manual as it is shipped. Only a checkout can ship one.
func copyManual(t *testing.T) string {
	t.Helper()
	if _, err := os.Stat(filepath.Join(root(t), ".git")); err != nil {
		return root(t)
	}
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "../../deploy/manual.sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir
}

func read(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(root(t), name))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// hasHeading reports whether a document has a heading with this anchor: in lower case, with hyphens for spaces and
// without other characters.
func hasHeading(document, anchor string) bool {
	dropped := regexp.MustCompile(`[^a-z0-9 _-]`)
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(document, -1) {
		if strings.ReplaceAll(dropped.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor {
			return true
		}
	}
	return false
}
