// Package browser drives a real Chromium as a user does: by the names of buttons, links and fields that a screen
// reader reads.
//
//	page := browser.Open(t, gateway.Admin+"/ui/tenants")
//	page.Fill("ID or name", "acme")
//	page.Click("acme")
//	page.Sees("Use of the quota")
//
// The tests of a test binary share one browser. Their TestMain must call [testkit.Main]. Each page has its own
// cookies. A test fails if its page throws an exception, writes an error to the console (such as a violation of its
// Content-Security-Policy), or sends a request to another host.
package browser

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"sluice/internal/testkit"
)

// Sizes of a window, in CSS pixels.
var (
	Desktop = Size{1280, 800}
	Phone   = Size{390, 844}
)

// Size is the size of a window.
type Size struct{ Width, Height int64 }

// shared is the browser of this test binary. The first page starts it.
var shared = sync.OnceValues(func() (context.Context, error) {
	home, err := os.MkdirTemp("", "home")
	if err != nil {
		return nil, err
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.Env(testkit.HomeIn(home)...),
		chromedp.NoSandbox, // tests may run as root
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"),
	)
	allocator, endAllocator := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, endBrowser := chromedp.NewContext(allocator, chromedp.WithErrorf(func(string, ...any) {}))
	testkit.AtEnd(func() {
		_ = chromedp.Cancel(ctx) // waits until it has ended
		endBrowser()
		endAllocator()
		os.RemoveAll(home)
	})
	return ctx, chromedp.Do(ctx)
})

// Page is a tab. It belongs to one test.
type Page struct {
	t      testing.TB
	ctx    context.Context
	origin string

	mu       sync.Mutex
	troubles []string
	foreign  []string
	expected []string
}

// Open opens a page in a window of desktop size, with its own cookies.
func Open(t testing.TB, address string) *Page {
	t.Helper()
	browser, err := shared()
	if err != nil {
		t.Fatalf("browser: start Chromium: %v", err)
	}
	u, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext())
	p := &Page{t: t, ctx: ctx, origin: u.Scheme + "://" + u.Host}
	t.Cleanup(func() {
		if t.Failed() {
			p.saveScreenshot()
		}
		cancel()
		p.checkTroubles()
	})
	if err := chromedp.Listen(ctx, p.watch); err != nil { // opens the tab
		t.Fatalf("browser: open a tab: %v", err)
	}
	call(p, "watch the log", log.Enable, cdp.Empty{})
	call(p, "watch the network", network.Enable, network.EnableParams{})
	p.Resize(Desktop)
	p.Dark(false)
	p.Go(address)
	return p
}

// watch records errors of a page and its requests to other hosts.
func (p *Page) watch(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		p.troubles = append(p.troubles, (&chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}).Error())
	case *runtime.EventConsoleAPICalled:
		if e.Type == runtime.ConsoleAPICalledTypeError {
			var words []string
			for _, a := range e.Args {
				words = append(words, a.Description+string(a.Value))
			}
			p.troubles = append(p.troubles, "console: "+strings.Join(words, " "))
		}
	case *log.EventEntryAdded:
		// The browser also logs HTTP errors. Tests check themselves what the page does with them.
		if e.Entry.Level == log.EntryLevelError && e.Entry.Source != log.EntrySourceNetwork {
			p.troubles = append(p.troubles, string(e.Entry.Source)+": "+e.Entry.Text)
		}
	case *network.EventRequestWillBeSent:
		if u := e.Request.URL; strings.HasPrefix(u, "http") && !strings.HasPrefix(u, p.origin+"/") {
			p.foreign = append(p.foreign, u)
		}
	}
}

// Allow permits requests to URLs that begin with one of these, such as those of an identity provider.
func (p *Page) Allow(origins ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expected = append(p.expected, origins...)
}

func (p *Page) checkTroubles() {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, trouble := range p.troubles {
		p.t.Errorf("browser: the page had an error: %s", trouble)
	}
next:
	for _, u := range p.foreign {
		for _, origin := range p.expected {
			if strings.HasPrefix(u, origin) {
				continue next
			}
		}
		p.t.Errorf("browser: the page sent a request to another host: %s", u)
	}
}

// saveScreenshot saves a screenshot of a failed test in out/failed.
func (p *Page) saveScreenshot() {
	name := strings.NewReplacer("/", "_", " ", "_").Replace(p.t.Name())
	path := filepath.Join(testkit.Root(p.t), "out", "failed", name+".png")
	ctx, cancel := context.WithTimeout(p.ctx, 10*time.Second)
	defer cancel()
	picture, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
	if err != nil {
		return
	}
	text, err := chromedp.Run(ctx, chromedp.Evaluate[string](`document.body?.innerText ?? ""`))
	if err != nil {
		return
	}
	if os.MkdirAll(filepath.Dir(path), 0o755) == nil && os.WriteFile(path, picture, 0o644) == nil {
		p.t.Logf("the text of the page at the end; its screenshot is %s:\n%s", path, text)
	}
}

// Run runs an action of chromedp within [testkit.Timeout]. what describes it in the error.
func Run[T any](p *Page, what string, action chromedp.Action[T]) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, testkit.Timeout)
	defer cancel()
	value, err := chromedp.Run(ctx, action)
	if err != nil {
		p.t.Fatalf("browser: %s: %v", what, err)
	}
	return value
}

// call sends a command of the DevTools protocol.
func call[P, R any](p *Page, what string, command cdp.Command[P, R], params P) R {
	p.t.Helper()
	return Run(p, what, func(ctx context.Context, _ *chromedp.Target) (R, error) { return chromedp.Call(ctx, command, params) })
}

// Go opens a URL, or a path of the same host.
func (p *Page) Go(address string) {
	p.t.Helper()
	if strings.HasPrefix(address, "/") {
		address = p.origin + address
	}
	Run(p, "go to "+address, chromedp.Navigate(address))
}

// Address returns the path and query of the page.
func (p *Page) Address() string {
	p.t.Helper()
	return Eval[string](p, `location.pathname + location.search`)
}

// At waits until the page has this path, or this path and query.
func (p *Page) At(address string) {
	p.t.Helper()
	testkit.Eventually(p.t, testkit.Timeout, func() error {
		at := p.Address()
		if path, _, _ := strings.Cut(at, "?"); at != address && path != address {
			return fmt.Errorf("the page is at %s, not at %s", at, address)
		}
		return nil
	})
}

// Resize changes the size of the window. A window as narrow as a phone has a touch screen.
func (p *Page) Resize(s Size) {
	p.t.Helper()
	phone := s.Width < 600
	call(p, "resize", emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{
		Width: s.Width, Height: s.Height, DeviceScaleFactor: 1, Mobile: phone,
	})
	call(p, "set the touch screen", emulation.SetTouchEmulationEnabled, emulation.SetTouchEmulationEnabledParams{Enabled: phone})
}

// Dark switches to the dark or the light colour scheme.
func (p *Page) Dark(dark bool) {
	p.t.Helper()
	scheme := map[bool]string{true: "dark", false: "light"}[dark]
	call(p, "switch to "+scheme, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{
			{Name: "prefers-color-scheme", Value: scheme},
			{Name: "prefers-reduced-motion", Value: "reduce"}, // a transition would show colours between the two
		},
	})
}

// Eval evaluates an expression, and waits for its value if it is a promise. If the page is replaced meanwhile, the new
// one evaluates it.
func Eval[T any](p *Page, expression string) T {
	p.t.Helper()
	return Run(p, "evaluate "+first(expression, 80), func(ctx context.Context, target *chromedp.Target) (T, error) {
		for {
			value, err := chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise)(ctx, target)
			if err == nil || ctx.Err() != nil || !replaced(err) {
				return value, err
			}
		}
	})
}

// replaced reports whether an expression has no value because the browser went to another page.
func replaced(err error) bool {
	return slices.ContainsFunc([]string{"Inspected target navigated", "Execution context was destroyed", "Cannot find"},
		func(text string) bool { return strings.Contains(err.Error(), text) })
}

func first(text string, n int) string { return text[:min(n, len(text))] }

// Text returns the text that the page shows.
func (p *Page) Text() string {
	p.t.Helper()
	return Eval[string](p, `document.body?.innerText ?? ""`)
}

// Sees waits until the page shows all these texts.
func (p *Page) Sees(texts ...string) {
	p.t.Helper()
	testkit.Eventually(p.t, testkit.Timeout, func() error {
		shown := p.Text()
		for _, text := range texts {
			if !strings.Contains(shown, text) {
				return fmt.Errorf("the page does not show %q", text)
			}
		}
		return nil
	})
}

// Gone waits until the page no longer shows a text.
func (p *Page) Gone(text string) {
	p.t.Helper()
	testkit.Eventually(p.t, testkit.Timeout, func() error {
		if strings.Contains(p.Text(), text) {
			return fmt.Errorf("the page still shows %q", text)
		}
		return nil
	})
}

// Screenshot writes the whole page to a PNG file.
func (p *Page) Screenshot(path string) {
	p.t.Helper()
	picture := call(p, "take a screenshot", page.CaptureScreenshot, page.CaptureScreenshotParams{CaptureBeyondViewport: new(true)}).Data
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, picture, 0o644)); err != nil {
		p.t.Fatal(err)
	}
}

// Accessible fails the test if axe finds a serious accessibility problem on the page.
func (p *Page) Accessible() {
	p.t.Helper()
	axe, err := os.ReadFile(filepath.Join(testkit.Root(p.t), "node/admin/ui/node_modules/axe-core/axe.min.js"))
	if err != nil {
		p.t.Fatalf("browser: %v: run make ui", err)
	}
	type violation struct {
		ID, Help, Impact string
		Nodes            []struct{ HTML, FailureSummary string }
	}
	Eval[any](p, string(axe)+"; 0")
	for _, v := range Eval[[]violation](p, `axe.run(document, {resultTypes: ["violations"]}).then(r => r.violations)`) {
		if v.Impact != "serious" && v.Impact != "critical" {
			continue
		}
		for _, n := range v.Nodes {
			p.t.Errorf("%s: %s (%s): %s\n%s", p.Address(), v.Help, v.ID, n.HTML, n.FailureSummary)
		}
	}
}
