package response

import "testing"

func TestLargeBuffersAreBounded(t *testing.T) {
	var releases []func()
	take := func(bytes, wantedPiece int) {
		t.Helper()
		text, piece, release := acquireBuffer(bytes)
		releases = append(releases, release)
		if len(text) != 0 || cap(text) < min(bytes, piece) || piece != wantedPiece {
			t.Errorf("text %d: %d of %d bytes, sent from %d on, want %d", len(releases), len(text), cap(text), piece,
				wantedPiece)
		}
	}
	for range largeBuffersMax {
		take(PieceBytes+1, largeBufferBytes)
	}
	take(largeBufferBytes, PieceBytes)
	releases[0]()
	take(PieceBytes, PieceBytes)
	take(largeBufferBytes, largeBufferBytes)
	for _, release := range releases[1:] {
		release()
	}
}
