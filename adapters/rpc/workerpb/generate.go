// Package workerpb holds the messages of the calls between nodes: the code generated from worker.proto, and the
// conversion of errors to and from Fault.
package workerpb

//go:generate sh -c "cd ../../.. && go build -o bin/ google.golang.org/protobuf/cmd/protoc-gen-go connectrpc.com/connect/v2/cmd/protoc-gen-connect-go && protoc --plugin=bin/protoc-gen-go --plugin=bin/protoc-gen-connect-go --go_out=. --go_opt=module=github.com/raftmetrics/raftmetrics --connect-go_out=. --connect-go_opt=module=github.com/raftmetrics/raftmetrics,package_suffix adapters/rpc/workerpb/worker.proto"
