package datadir

type optionsRecord struct {
	Format int               `json:"format"`
	Values map[string]string `json:"values"`
}

// SaveOptions stores the values of options, by their names.
func (d *Dir) SaveOptions(values map[string]string) error {
	return d.publish(optionsFile, optionsRecord{Format: FormatVersion, Values: values})
}

// Options returns what SaveOptions has stored, or nil.
func (d *Dir) Options() (map[string]string, error) {
	var r optionsRecord
	_, err := d.load(optionsFile, &r)
	return r.Values, err
}

// SaveOptions stores nothing, because only the next process would read it.
func (*Memory) SaveOptions(map[string]string) error { return nil }

// Options returns no values.
func (*Memory) Options() (map[string]string, error) { return map[string]string{}, nil }
