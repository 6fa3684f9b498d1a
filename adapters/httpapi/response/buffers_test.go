package response

import "testing"

func TestLongTextsAreFew(t *testing.T) {
	var releases []func()
	take := func(bytes, wantedPiece int) {
		t.Helper()
		text, piece, release := textMemory(bytes)
		releases = append(releases, release)
		if len(text) != 0 || cap(text) < min(bytes, piece) || piece != wantedPiece {
			t.Errorf("text %d: %d of %d bytes, sent from %d on, want %d", len(releases), len(text), cap(text), piece, wantedPiece)
		}
	}
	for range longTextsMax {
		take(PieceBytes+1, longTextBytes)
	}
	take(longTextBytes, PieceBytes)
	releases[0]()
	take(PieceBytes, PieceBytes)
	take(longTextBytes, longTextBytes)
	for _, release := range releases[1:] {
		release()
	}
}
