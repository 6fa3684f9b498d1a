package duck

// Close frees the database.
func (d *Database) Close() { d.close() }
