package rpc

import (
	"net/http"
	"strconv"

	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// headerWorkload carries the workload.Class of a call. Without it, or with an unknown class, the call is a client's.
const headerWorkload = "Workload"

// sendWorkload copies the class from the context of a request to its header.
func sendWorkload(r *http.Request) {
	if class := workload.Of(r.Context()); class != workload.Clients {
		r.Header.Set(headerWorkload, strconv.Itoa(int(class)))
	}
}

// receiveWorkload copies the class from the header of each request to its context.
func receiveWorkload(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		class, _ := strconv.Atoi(r.Header.Get(headerWorkload))
		if class > 0 && class < workload.Classes {
			r = r.WithContext(workload.With(r.Context(), workload.Class(class)))
		}
		next.ServeHTTP(w, r)
	})
}
