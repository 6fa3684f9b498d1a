package authz_test

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/authz"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

// unrestricted returns the context of a caller who may read and write all series.
func unrestricted(t *testing.T) context.Context {
	t.Helper()
	return inbound.WithPermission(t.Context(), inbound.Permission{})
}

// restricted returns callers who are restricted in reading, in writing, and in both.
func restricted(t *testing.T) (callers []context.Context) {
	t.Helper()
	for _, p := range []inbound.Permission{{Reads: teamA(t)}, {Writes: teamA(t)}, {Reads: teamA(t), Writes: teamA(t)}} {
		callers = append(callers, inbound.WithPermission(t.Context(), p))
	}
	return callers
}

// TestAdministrationGuardsEveryMethod calls every method of every port that returns an error. Only the call of an
// unrestricted caller may reach the use case, whose error it must return.
func TestAdministrationGuardsEveryMethod(t *testing.T) {
	ctrl := gomock.NewController(t)
	next := authz.UseCases{
		Cluster: inboundmock.NewMockCluster(ctrl), Storage: inboundmock.NewMockStorage(ctrl),
		Running: inboundmock.NewMockRunning(ctrl), Rules: inboundmock.NewMockRules(ctrl),
		Dashboards: inboundmock.NewMockDashboards(ctrl), Targets: inboundmock.NewMockTargets(ctrl),
		Notifications: inboundmock.NewMockNotifications(ctrl),
	}
	administration := reflect.ValueOf(authz.NewAdministration(next))
	errNext, guarded := errors.New("from the use case"), 0
	for field, port := range reflect.ValueOf(next).Fields() {
		for method := range field.Type.Methods() {
			signature := method.Type
			last := signature.NumOut() - 1
			isShared := method.Name == "Dashboard" || method.Name == "EachDashboard" // see TestSharedDashboards
			if isShared || signature.Out(last) != reflect.TypeFor[error]() {
				continue
			}
			call := func(ctx context.Context) error {
				args := []reflect.Value{reflect.ValueOf(ctx)}
				for i := 1; i < signature.NumIn(); i++ {
					args = append(args, reflect.Zero(signature.In(i)))
				}
				err, _ := reflect.TypeAssert[error](administration.MethodByName(method.Name).Call(args)[last])
				return err
			}
			for _, ctx := range restricted(t) {
				if err := call(ctx); fault.KindOf(err) != fault.Forbidden {
					t.Errorf("%s = %v for a restricted caller, want Forbidden", method.Name, err)
				}
			}
			var results []any
			for i := range last {
				results = append(results, reflect.Zero(signature.Out(i)).Interface())
			}
			ctrl.RecordCall(port.Interface(), method.Name, slices.Repeat([]any{anything}, signature.NumIn())...).
				Return(append(results, errNext)...)
			if err := call(unrestricted(t)); !errors.Is(err, errNext) {
				t.Errorf("%s = %v for an unrestricted caller, want %v", method.Name, err, errNext)
			}
			guarded++
		}
	}
	if guarded < 15 {
		t.Errorf("only %d methods were called", guarded)
	}
}

func TestRunningQueriesAreHiddenFromRestrictedCallers(t *testing.T) {
	next := inboundmock.NewMockRunning(gomock.NewController(t))
	a := authz.NewAdministration(authz.UseCases{Running: next})
	for _, ctx := range restricted(t) {
		a.Queries(ctx)
		next.EXPECT().Watch(ctx, time.Second, running.Query{ID: "1"})
		a.Watch(ctx, time.Second, running.Query{ID: "1"})
	}
	a.Queries(t.Context()) // without a permission
	ctx := unrestricted(t)
	next.EXPECT().Queries(ctx)
	a.Queries(ctx)
}
