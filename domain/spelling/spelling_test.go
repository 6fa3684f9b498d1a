package spelling

import "testing"

func TestNearest(t *testing.T) {
	for text, want := range map[string]string{
		"Labels": "labels", "lables": "labels", "label": "labels", "labells": "labels",
		"rule": "role", "lable": "", "": "",
	} {
		if got := Nearest(text, []string{"labels", "role"}, 1); got != want {
			t.Errorf("Nearest(%q)=%q, want %q", text, got, want)
		}
	}
}
