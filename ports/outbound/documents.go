package outbound

import "context"

// AnyRevision matches any revision of a document, and a document that does not exist.
const AnyRevision = ^uint64(0)

// Document is a small config object that the whole cluster stores for one use case, such as a rule file or a silence.
type Document struct {
	Kind     string // of the use case that owns it, such as "rule file"; errors name it
	Name     string // unique in its kind
	Revision uint64 // grows with each change
	Content  []byte // stored compressed; nobody may change it
}

// Documents keeps small documents of the whole cluster: on a majority of the meta group's disks, in snapshots and in
// backups. cluster.ConfigObjectsBytesMax and its neighbours are the limits. It works on every node, and is safe for
// concurrent use.
type Documents interface {
	// Fence returns once Get and List have everything that was acknowledged before the call, on any node. It returns
	// Unavailable (no_leader) if the meta group has no leader. It costs a write on its members: call it for a user's
	// request, not in a loop.
	Fence(ctx context.Context) error
	// Get returns a document as this node knows it, about a second old at most while a leader is reached. It returns
	// NotFound (document_unknown) if there is none. It never waits.
	Get(kind, name string) (Document, error)
	// List returns the documents of a kind by name, as Get does.
	List(kind string) ([]Document, error)
	// Sizes returns the length of the content of each document of a kind, by its name, without reading the content.
	Sizes(kind string) (map[string]int, error)
	// Changed returns a channel that is closed at the next change of any document, or of other parts of the cluster's
	// state. To miss no change, call Changed before List, and compare revisions.
	Changed() <-chan struct{}
	// Put adds a document or replaces its content. d.Revision must be the one that is stored, 0 if there is none, or
	// AnyRevision; else it returns Conflict (document_changed). It returns the document with its new revision, which
	// this node's Get has from then on. Other errors: Invalid (invalid_name, document_too_large), Exhausted
	// (documents_full), Unavailable (no_leader), and Unavailable (outcome_unknown), after which the same call does no
	// harm.
	Put(ctx context.Context, d Document) (Document, error)
	// Delete removes a document with this revision, or AnyRevision. It returns NotFound (document_unknown) if there is
	// none, and the errors of Put.
	Delete(ctx context.Context, kind, name string, revision uint64) error
}
