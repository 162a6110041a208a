package browser

// Follow clicks the link or button with this text. The page does so itself after a short delay, because the browser
// does not always confirm a click that leaves the page.
func Follow(p *Page, text string) {
	p.Sees(text)
	Eval[any](p, `setTimeout(() => [...document.querySelectorAll("a, button")].find(e => e.textContent.includes("`+text+`")).click(), 100); 0`)
}
