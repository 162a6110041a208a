package browser

import (
	"github.com/chromedp/cdproto/page"

	"sluice/internal/testkit"
)

// networkScript stands between a page and fetch. It also keeps toasts open, which would otherwise end before
// a slow machine has read them.
const networkScript = `(() => {
	const real = window.fetch, later = window.setTimeout;
	const net = window.testNetwork = {changes: [], lose: false, lost: 0, stale: undefined};
	net.freeze = () => {
		const {promise, resolve} = Promise.withResolvers();
		net.stale ??= {promise, resolve};
	};
	net.thaw = () => {
		net.stale?.resolve();
		net.stale = undefined;
	};
	window.setTimeout = (f, ms, ...args) => later(f, ms === 15000 ? 3600000 : ms, ...args);
	window.fetch = async (...args) => {
		const request = new Request(...args), url = new URL(request.url);
		const changes = request.method !== "GET" && url.searchParams.get("dry_run") !== "true" && !/(:search|\/preview)$/.test(url.pathname);
		const response = await real(request);
		if (!changes) {
			await net.stale?.promise;
			return response;
		}
		net.changes.push(request.method + " " + url.pathname);
		if (!net.lose || !response.ok) return response;
		await response.arrayBuffer();
		net.lose = false;
		net.lost++;
		net.freeze();
		throw new TypeError("Failed to fetch");
	};
})()`

// Network lets a test lose and delay the responses that a page gets.
type Network struct{ p *Page }

// Network takes effect with the next page that is loaded.
func (p *Page) Network() Network {
	p.t.Helper()
	call(p, "watch fetch", page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: networkScript})
	return Network{p}
}

// Changes returns the method and path of each call with which the page has tried to change something.
func (n Network) Changes() []string { return Eval[[]string](n.p, `testNetwork.changes`) }

// Freeze keeps the page from learning anything new until [Network.ClickAndThaw].
func (n Network) Freeze() { Eval[bool](n.p, `(testNetwork.freeze(), true)`) }

// ClickAndThaw clicks a button of a frozen page. The responses that were held back arrive once the click has.
func (n Network) ClickAndThaw(name string) {
	n.p.t.Helper()
	Eval[bool](n.p, `(addEventListener("click", () => setTimeout(testNetwork.thaw), {once: true}), true)`)
	n.p.Click(name)
}

// ClickAndLose clicks a button, and loses the first successful response to a change. Then the page is frozen.
func (n Network) ClickAndLose(name string) {
	n.p.t.Helper()
	before := Eval[int](n.p, `(testNetwork.lose = true, testNetwork.lost)`)
	n.p.Click(name)
	testkit.Await(n.p.t, name+" has made a change", func() bool { return Eval[int](n.p, `testNetwork.lost`) > before })
}
