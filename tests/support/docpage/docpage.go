// Package docpage keeps the generated parts of the manual current.
package docpage

import (
	"os"
	"strings"
	"testing"
)

// Page is a Markdown file. A test edits Text, and then calls Check.
type Page struct {
	Text string

	tb           testing.TB
	path, stored string
}

// Open reads a page.
func Open(tb testing.TB, path string) *Page {
	tb.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	return &Page{Text: string(content), tb: tb, path: path, stored: string(content)}
}

// SetTail replaces everything after the comment that ends with the command that generates it.
func (p *Page) SetTail(generated string) {
	p.tb.Helper()
	const mark = "-rewrite` -->\n"
	head, _, found := strings.Cut(p.Text, mark)
	if !found {
		p.tb.Fatalf("%s has no line that ends with %q", p.path, mark)
	}
	p.Text = head + mark + "\n" + strings.TrimSpace(generated) + "\n"
}

// Check fails the test if Text differs from the file. With rewrite it updates the file instead.
func (p *Page) Check(rewrite bool) {
	p.tb.Helper()
	if p.Text == p.stored {
		return
	}
	if !rewrite {
		p.tb.Fatalf("%s is out of date: test this package with -run %s -rewrite", p.path, p.tb.Name())
	}
	if err := os.WriteFile(p.path, []byte(p.Text), 0o600); err != nil {
		p.tb.Fatal(err)
	}
}
