package node

import "regexp"

var forwardingLine = regexp.MustCompile(`(?m)^.*(option forwardfor|proxy_set_header X-Forwarded-).*\n`)

// WithoutForwarding removes the lines from a configuration of HAProxy or nginx that add forwarding headers. A node
// rejects Token in a request that has one.
func WithoutForwarding(config string) string { return forwardingLine.ReplaceAllString(config, "") }
