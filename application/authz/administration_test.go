package authz_test

import (
	"context"
	"reflect"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/authz"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

type (
	dashboards = interface{ inbound.Dashboards }
	targets    = interface{ inbound.Targets }
)

// TestAdministrationRejectsRestrictedCallers calls every method as a caller who is limited to some series. No call may
// reach the use case behind it, which is nil here.
func TestAdministrationRejectsRestrictedCallers(t *testing.T) {
	only := part(t, metric.Matcher{Key: "team", Op: metric.MatchAnyOf, Values: []string{"a"}})
	ctx := inbound.WithPermission(t.Context(), inbound.Permission{Reads: only, Writes: only})
	nobody := authz.UseCases{
		Cluster: struct{ inbound.Cluster }{}, Storage: struct{ inbound.Storage }{}, Running: struct{ inbound.Running }{}, Rules: struct{ inbound.Rules }{},
		Dashboards: struct{ dashboards }{}, Targets: struct{ targets }{}, Notifications: struct{ inbound.Notifications }{},
	}
	administration := reflect.ValueOf(authz.NewAdministration(nobody))
	rejected := 0
	for i := range administration.NumMethod() {
		name, method := administration.Type().Method(i).Name, administration.Method(i)
		of := method.Type()
		if of.NumOut() == 0 || of.Out(of.NumOut()-1) != reflect.TypeFor[error]() || of.In(0) != reflect.TypeFor[context.Context]() {
			continue
		}
		args := []reflect.Value{reflect.ValueOf(ctx)}
		for k := 1; k < of.NumIn(); k++ {
			args = append(args, reflect.Zero(of.In(k)))
		}
		err, _ := reflect.TypeAssert[error](method.Call(args)[of.NumOut()-1])
		if err == nil || fault.KindOf(err) != fault.Forbidden {
			t.Errorf("%s: %v, want a refusal", name, err)
		}
		rejected++
	}
	if rejected < 15 {
		t.Errorf("only %d methods were called", rejected)
	}
}
