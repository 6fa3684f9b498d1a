package system

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestProgramIsReleased(t *testing.T) {
	filePages := func() (shared int) {
		content, err := os.ReadFile("/proc/self/statm")
		if err == nil {
			_, err = fmt.Sscan(string(content), new(int), new(int), &shared)
		}
		if err != nil {
			t.Fatal(err)
		}
		return shared
	}
	before := filePages()
	ReleaseProgram()
	if after := filePages(); after >= before {
		t.Errorf("%d pages of files are mapped, %d before", after, before)
	}
}

func TestOnlyUnchangedPagesAreReleased(t *testing.T) {
	var text strings.Builder
	for i, m := range []struct {
		rights, file    string
		anonymous, swap int
	}{
		{"r-xp", "/opt/my metrics", 0, 0},
		{"r--p", "/opt/my metrics", 4, 0},
		{"r--p", "/opt/my metrics", 0, 4},
		{"rw-p", "/opt/my metrics", 0, 0},
		{"r-xp", "", 0, 0},
		{"r-xp", "/lib/opt/my metrics", 0, 0},
		{"r--p", "/opt/my metrics", 0, 0},
	} {
		fmt.Fprintf(&text, "%x000-%x000 %s 00000000 fe:00 77      %s\nRss:  8 kB\nAnonymous:  %d kB\nSwap:  %d kB\nVmFlags: rd mr\n",
			10+i, 11+i, m.rights, m.file, m.anonymous, m.swap)
	}
	if got, want := unchangedMappings(text.String(), "/opt/my metrics"), []mapping{{0xa000, 0xb000}, {0x10000, 0x11000}}; !slices.Equal(got, want) {
		t.Errorf("mappings %x, want %x", got, want)
	}
	if got := unchangedMappings(text.String(), ""); got != nil {
		t.Errorf("mappings %x of an unknown file", got)
	}
}
