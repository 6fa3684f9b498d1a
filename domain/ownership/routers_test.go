package ownership_test

import (
	"fmt"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

func TestRouterFailsOver(t *testing.T) {
	task := ownership.Task{Kind: ownership.Router}
	f := func(failing [3]int, wantRouters, wantBypassed string) {
		t.Helper()
		var live []ownership.Report
		for i, name := range []string{"a", "b", "c"} {
			live = append(live, ownership.Report{
				Node: id(name), Inventory: ownership.Inventory{}.With(task.Kind, []uint64{task.ID}),
				Status: ownership.Status{FailingIntegrations: failing[i]},
			})
		}
		v := ownership.NewView(ownership.Reports{Live: live})
		routers := v.Routers(id("a"))
		if owner := v.Owner(task, id("a")); fmt.Sprint(routers) != wantRouters || owner != routers[0] {
			t.Errorf("%v: %v routes, of %v; want %s", failing, owner, routers, wantRouters)
		}
		if got := fmt.Sprint(v.BypassedRouters()); got != wantBypassed {
			t.Errorf("%v: %s are bypassed, want %s", failing, got, wantBypassed)
		}
	}
	f([3]int{0, 0, 1}, "[a b c]", "[c]")
	f([3]int{1, 1, 0}, "[c a b]", "[a b]")
	f([3]int{2, 1, 2}, "[b a c]", "[a c]")
}
