package system

import (
	"fmt"
	"os"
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
