package access

// Count returns the number of valid tokens.
func (t *Tokens) Count() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.mu.fixed) + len(t.mu.listed)
}
