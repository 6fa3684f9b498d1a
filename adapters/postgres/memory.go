package postgres

import "github.com/raftmetrics/raftmetrics/domain/bytesize"

const (
	// ownBytes is what a session may hold regardless of the others, so that their spooled rows do not fail its queries.
	ownBytes = 128 << 10
	// objectBytes and itemBytes estimate a statement or portal, and a parameter or column of one, without strings.
	objectBytes = 256
	itemBytes   = 40
)

// hold reserves memory for a prepared statement, a portal or spooled rows.
func (c *session) hold(bytes int64) error {
	s := c.server
	if shared := min(bytes, c.heldBytes+bytes-ownBytes); shared > 0 {
		total := s.heldBytes.Add(shared)
		if total > s.config.MemoryBytesMax || s.config.Account.Take(shared) != nil {
			s.heldBytes.Add(-shared)
			return failure(outOfMemory, "no memory is left for unfetched rows and prepared statements, which may "+
				"take up to %v on this node; read large results without a fetch size, and close unused statements",
				bytesize.Size(s.config.MemoryBytesMax))
		}
	}
	c.heldBytes += bytes
	return nil
}

func (c *session) release(bytes int64) {
	if shared := min(bytes, c.heldBytes-ownBytes); shared > 0 {
		c.server.heldBytes.Add(-shared)
		_ = c.server.config.Account.Take(-shared) // a release cannot fail
	}
	c.heldBytes -= bytes
}

func (c *session) closeStatement(name string) {
	if s := c.statements[name]; s != nil {
		delete(c.statements, name)
		c.dropReference(s)
	}
}

func (c *session) closePortal(name string) {
	if p := c.portals[name]; p != nil {
		delete(c.portals, name)
		c.release(p.bytes)
		c.dropReference(p.statement)
	}
}

func (c *session) closePortals() {
	for name := range c.portals {
		c.closePortal(name)
	}
}

// dropReference releases a statement once it has neither a name nor portals.
func (c *session) dropReference(s *prepared) {
	s.references--
	if s.references == 0 {
		c.release(s.bytes)
	}
}
