package response

// Text builds the text of an answer and sends it in pieces. After an error it builds nothing more.
type Text struct {
	Text  []byte // not sent yet
	piece int    // the size at which it is sent
	sent  bool   // some was sent
	pass  func(piece []byte) error
	Err   error
	// ended says that the text needs no line end.
	ended bool
}

// NewText returns a text that pass gets in pieces. It begins in the memory of b.
func NewText(b []byte, piece int, pass func(piece []byte) error) *Text {
	return &Text{Text: b[:0], piece: piece, pass: pass}
}

// GoOn sends the text once it fills a piece. It returns false if there is no use in building more.
func (t *Text) GoOn() bool {
	if len(t.Text) >= t.piece && t.Err == nil {
		t.Err = t.pass(t.Text)
		t.Text, t.sent = t.Text[:0], true
	}
	return t.Err == nil
}

// Begun reports whether the text has something already.
func (t *Text) Begun() bool { return len(t.Text) > 0 || t.sent }

// Take ends a text that somebody else wrote, with an error or as it is.
func (t *Text) Take(err error) {
	t.ended = true
	if t.Err == nil {
		t.Err = err
	}
}

// Write implements io.Writer: it appends b and sends full pieces.
func (t *Text) Write(b []byte) (int, error) {
	t.Text = append(t.Text, b...)
	if !t.GoOn() {
		return 0, t.Err
	}
	return len(b), nil
}
