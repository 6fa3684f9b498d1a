// Package browser drives a headless Chromium, for tests and pictures of the console.
package browser

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/chromedp/cdproto"
	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const textBytesMax = 2000

// waitMax is how long anything may take to appear on a page. The machine may be busy.
const waitMax = time.Minute

const startMax = 3 * time.Minute // of the browser, which reads hundreds of megabytes

// serverError is the code with which DevTools rejects a node that is no longer on the page.
const serverError = -32000

// Page is the one tab of a browser. Its methods are not safe for concurrent use.
type Page struct {
	ctx      context.Context // of the tab, as chromedp wants it
	stop     context.CancelFunc
	reported sync.WaitGroup

	mu struct {
		sync.Mutex
		complaints []string
	}
}

// Open starts a browser with an empty page. Close it.
func Open(ctx context.Context) (*Page, error) {
	options := slices.Clone(chromedp.DefaultExecAllocatorOptions[:])
	options = append(options, chromedp.StartTimeout(startMax))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // as root, Chromium does not start with its sandbox
	}
	ctx, stopBrowser := chromedp.NewExecAllocator(ctx, options...)
	ctx, stopTab := chromedp.NewContext(ctx)
	p := &Page{ctx: ctx, stop: func() { stopTab(); stopBrowser() }}
	// The browser ends with the context of the first action, so that has no deadline but StartTimeout.
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(1440, 900), chromedp.Func(keepRequests)); err != nil {
		p.Close()
		return nil, fmt.Errorf("start Chromium (Debian's package chromium): %w", err)
	}
	messages := chromedp.Console(ctx)
	p.reported.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if m.Type == chromedp.ConsoleError || m.Type == chromedp.ConsoleWarning || m.IsException() {
				p.mu.Lock()
				p.mu.complaints = append(p.mu.complaints, m.String()+" "+m.URL)
				p.mu.Unlock()
			}
		}
	})
	return p, nil
}

// keepRequests lets performance.getEntriesByType list all requests of a page. By default it stops at 250, and the
// console's modules alone are about 200.
func keepRequests(ctx context.Context, _ *chromedp.Target) error {
	script := page.AddScriptToEvaluateOnNewDocumentParams{Source: "performance.setResourceTimingBufferSize(1e5)"}
	_, err := chromedp.Call(ctx, page.AddScriptToEvaluateOnNewDocument, script)
	return err
}

// Close ends the browser and waits for its end.
func (p *Page) Close() {
	p.stop()
	p.reported.Wait()
}

// Complaints returns the errors and warnings in the browser's console since the last call.
func (p *Page) Complaints() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	complaints := p.mu.complaints
	p.mu.complaints = nil
	return complaints
}

// Look sets the size of the page and the theme that its user prefers.
func (p *Page) Look(width, height int64, dark bool) error {
	theme := "light"
	if dark {
		theme = "dark"
	}
	scheme := emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme}},
	}
	return p.do("set size and theme", chromedp.EmulateViewport(width, height),
		chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, scheme)
			return err
		}))
}

// SetTimeZone sets the browser's time zone, such as Europe/Rome, or the machine's for "".
func (p *Page) SetTimeZone(name string) error {
	return p.do("set the time zone", chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		zone := emulation.SetTimezoneOverrideParams{TimezoneID: name}
		_, err := chromedp.Call(ctx, emulation.SetTimezoneOverride, zone)
		return err
	}))
}

// Go opens an address, and returns once the page has reacted to it. If only the fragment changes, the browser tells the
// page in a later task, which the caller's next step could otherwise overtake.
func (p *Page) Go(url string) error {
	// A new document starts without the flag.
	const expect = `((url) => {
		window.navigating = url !== location.href;
		window.onhashchange = (event) => { window.navigating &&= event.newURL !== url; };
		return true;
	})(new URL(%q).href)`
	if _, err := Evaluate[bool](p, fmt.Sprintf(expect, url)); err != nil {
		return fmt.Errorf("open %s: %w", url, err)
	}
	if err := p.do("open "+url, chromedp.Navigate(url)); err != nil {
		return err
	}
	return p.Await("!window.navigating")
}

// Await waits until an expression in JavaScript is true.
func (p *Page) Await(expression string) error {
	err := p.do("wait for "+expression, func(ctx context.Context, t *chromedp.Target) (chromedp.Void, error) {
		return chromedp.Poll[chromedp.Void](expression, chromedp.WithPollingTimeout(0),
			chromedp.WithPollingInterval(50*time.Millisecond))(ctx, t)
	})
	if err != nil {
		err = fmt.Errorf("%w; the page shows:\n%s", err, p.Text())
	}
	return err
}

// See waits until the page shows all strings.
func (p *Page) See(texts ...string) error {
	for _, text := range texts {
		if err := p.Await("document.body.innerText.includes(" + strconv.Quote(text) + ")"); err != nil {
			return err
		}
	}
	return nil
}

// Text returns what the page shows, or the beginning of it.
func (p *Page) Text() string {
	text, err := Evaluate[string](p, "document.getElementById('main').innerText")
	if err != nil {
		return err.Error()
	}
	return text[:min(len(text), textBytesMax)]
}

// Evaluate returns the value of an expression in JavaScript.
func Evaluate[T any](p *Page, expression string) (T, error) {
	ctx, cancel := context.WithTimeout(p.ctx, waitMax)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[T](expression))
}

// Unnamed returns the controls for which a screen reader has no name, as their roles.
func (p *Page) Unnamed() (roles []string, err error) {
	err = p.do("read the accessibility tree",
		func(ctx context.Context, _ *chromedp.Target) (nothing chromedp.Void, err error) {
			tree, err := chromedp.Call(ctx, accessibility.GetFullAXTree, accessibility.GetFullAXTreeParams{})
			if err != nil {
				return nothing, err
			}
			for _, node := range tree.Nodes {
				focusable := slices.ContainsFunc(node.Properties, func(of *accessibility.Property) bool {
					return of.Name == accessibility.PropertyNameFocusable && string(of.Value.Value) == "true"
				})
				page := string(node.Role.Value) == `"RootWebArea"` || string(node.Role.Value) == `"main"`
				if !node.Ignored && focusable && !page && (node.Name == nil || string(node.Name.Value) == `""`) {
					roles = append(roles, string(node.Role.Value))
				}
			}
			return nothing, nil
		})
	return roles, err
}

// Click clicks the first visible link or button with this text or label, as the mouse does.
func (p *Page) Click(label string) error {
	path := control("button", label) + "|" + control("a", label) + "|" + control("summary", label)
	return p.do("click "+label, again(chromedp.Click(path, chromedp.NodeVisible)))
}

// again repeats what found an element that the page replaced before it could be used.
func again(step chromedp.Action[chromedp.Void]) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, t *chromedp.Target) (chromedp.Void, error) {
		for {
			done, err := step(ctx, t)
			var rejected *cdproto.Error
			if ctx.Err() != nil || !errors.As(err, &rejected) || rejected.Code != serverError {
				return done, err
			}
		}
	}
}

func control(tag, label string) chromedp.Search {
	return chromedp.Search(fmt.Sprintf(`//%s[normalize-space(.)=%q or @aria-label=%[2]q]`, tag, label))
}

// Type replaces the content of the first element that matches a CSS selector, at once: keys one by one take long.
func (p *Page) Type(selector, text string) error {
	selected := chromedp.Poll[chromedp.Void]("document.activeElement.select() === undefined")
	inserted := chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, input.InsertText, input.InsertTextParams{Text: text})
		return err
	})
	return p.do("type into "+selector, again(chromedp.Focus(chromedp.CSS(selector))), selected, inserted)
}

// Press sends keys to the element that has the focus; kb of chromedp has names for those without a letter.
func (p *Page) Press(keys string) error {
	// Chromium drops the character of a key that the page prevents only if that follows a raw key event.
	raw := func(event *input.DispatchKeyEventParams) {
		if event.Type == kb.KeyDown {
			event.Type = "rawKeyDown"
		}
	}
	return p.do("press keys", chromedp.KeyEvent(keys, raw))
}

// Drag presses the mouse at one point, moves it to another and releases it.
func (p *Page) Drag(fromX, fromY, toX, toY float64) error {
	return p.do("drag", chromedp.DragAndDropXY(fromX, fromY, toX, toY, 8))
}

// Hover moves the mouse.
func (p *Page) Hover(x, y float64) error {
	return p.do("move the mouse", chromedp.MouseEvent("mouseMoved", x, y))
}

// Picture returns what is visible, as PNG.
func (p *Page) Picture() ([]byte, error) {
	ctx, cancel := context.WithTimeout(p.ctx, waitMax)
	defer cancel()
	return chromedp.Run(ctx, chromedp.CaptureScreenshot())
}

func (p *Page) do(what string, steps ...chromedp.Action[chromedp.Void]) error {
	ctx, cancel := context.WithTimeout(p.ctx, waitMax)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}
