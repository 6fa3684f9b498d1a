package alertmanager

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestPostedAlertsAreCountedFirst(t *testing.T) {
	for count, want := range map[int]int{PostedMax: PostedMax, PostedMax + 1: 0} {
		var posted postedAlertsJSON
		err := json.Unmarshal([]byte("[{}"+strings.Repeat(",{}", count-1)+"]"), &posted)
		if len(posted) != want || (err == nil) != (want > 0) {
			t.Errorf("of %d alerts %d are decoded, %v, want %d", count, len(posted), err, want)
		}
	}
}
