package console

import "testing"

// Results that arrive late move the controls below them, also between the press and the release of the mouse.
func TestClickFollowsAControlThatMoves(t *testing.T) {
	t.Parallel()
	u := open(t, serve(t).URL)
	u.await(`(() => {
		const button = document.createElement("button");
		button.textContent = "Moving";
		button.onmousedown = () => { button.style.marginTop = "200px"; };
		button.onclick = () => { window.clicks = (window.clicks ?? 0) + 1; };
		document.body.prepend(button);
		return true;
	})()`)
	u.click("Moving")
	u.await("window.clicks === 1")
}
