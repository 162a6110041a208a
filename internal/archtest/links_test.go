package archtest

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	link      = regexp.MustCompile(`\]\(([^):\s]+)\)`) // without a colon, so not a URL
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	heading   = regexp.MustCompile(`(?m)^#+ (.+)$`)
	// notInAnchor is what GitHub leaves out of the anchor of a heading: targets of links, and punctuation.
	notInAnchor = regexp.MustCompile(`\]\([^)]*\)|[^\pL\pN_ -]`)
	pathOfPage  = regexp.MustCompile(`(?:^|[^\w/]|\.\./)(docs/[a-zA-Z/-]+\.md(?:#[\w-]+)?)`)
)

// releasedPaths are the pages that the last release names in the program and in the files that users install.
var releasedPaths = []string{
	"docs/guides/authorization.md", "docs/guides/connections.md", "docs/guides/cost.md", "docs/guides/kubernetes.md",
	"docs/guides/limits.md", "docs/guides/load-tests.md", "docs/guides/logs.md", "docs/guides/mcp.md",
	"docs/guides/plans.md", "docs/guides/responses.md", "docs/guides/tls.md", "docs/guides/transformation.md",
	"docs/guides/waf.md", "docs/reference/alerts.md", "docs/reference/errors.md", "docs/reference/metrics.md",
	"docs/reference/security.md", "docs/reference/settings.md",
}

// releasedRunbooks are the anchors in docs/alerts.md to which the alerts of released versions link.
var releasedRunbooks = strings.Fields(`acme attacks auth_failures auth_rise bans billing billing_id budget bypass
	certificate certificate_expired client_errors config_drift config_refused credential_banned degraded disk
	domain_given_up error_rate error_rise latency_rise limit_violations limits_alone limits_lost logs_dropped memory
	node_lost open_files outage p50-p90-p95-p99 redis_down store_down traffic upstream_down`)

// manual finds pages and their headings.
type manual struct {
	t       *testing.T
	anchors map[string]map[string]bool // by the path of the page
}

func newManual(t *testing.T) *manual {
	return &manual{t: t, anchors: map[string]map[string]bool{}}
}

// check reports a target that leads nowhere. The target is a path from the root, with or without an anchor.
func (m *manual) check(source, target string) {
	m.t.Helper()
	file, anchor, hasAnchor := strings.Cut(target, "#")
	if _, err := os.Stat(filepath.Join(root, file)); err != nil {
		m.t.Errorf("%s names %s, which does not exist", source, file)
		return
	}
	if !hasAnchor || path.Ext(file) != ".md" {
		return
	}
	if m.anchors[file] == nil {
		m.anchors[file] = anchorsOf(content(m.t, file))
	}
	if !m.anchors[file][anchor] {
		m.t.Errorf("%s names %s, and that page has no such heading", source, target)
	}
}

// anchorsOf returns the anchors that GitHub gives the headings of a page.
func anchorsOf(page string) map[string]bool {
	anchors := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		first := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		anchor := first
		for n := 1; anchors[anchor]; n++ {
			anchor = fmt.Sprintf("%s-%d", first, n)
		}
		anchors[anchor] = true
	}
	return anchors
}

// linksOf returns the targets of the relative links in a file, as paths from the root.
func linksOf(t *testing.T, file string) (targets []string) {
	for _, m := range link.FindAllStringSubmatch(codeBlock.ReplaceAllString(content(t, file), ""), -1) {
		target := m[1]
		if strings.HasPrefix(target, "#") {
			target = path.Base(file) + target
		}
		targets = append(targets, path.Join(path.Dir(file), target))
	}
	return targets
}

func TestDocumentsLinkToWhatIsThere(t *testing.T) {
	m, links := newManual(t), 0
	for _, file := range tracked(t, "*.md") {
		for _, target := range linksOf(t, file) {
			m.check(file, target)
			links++
		}
	}
	if links < 500 {
		t.Errorf("saw %d links; the documents have more", links)
	}
}

// Code, alert rules, charts and scripts name pages by their path from the root.
func TestPathsOfPagesLeadSomewhere(t *testing.T) {
	m, paths := newManual(t), 0
	for _, file := range tracked(t, ":!*.md", ":!*.png", ":!*.pgo", ":!*.gz", ":!*/testdata/*", ":!internal/testkit/*") {
		if info, err := os.Lstat(filepath.Join(root, file)); err == nil && !info.Mode().IsRegular() {
			continue // a link to files that are in the list themselves
		}
		for line := range strings.Lines(content(t, file)) {
			if !strings.Contains(line, "docs/") {
				continue // spares the pattern most of the repository
			}
			for _, found := range pathOfPage.FindAllStringSubmatch(line, -1) {
				m.check(file, found[1])
				paths++
			}
		}
	}
	if paths < 50 {
		t.Errorf("saw %d paths; the code has more", paths)
	}
}

func TestPathsOfReleasedVersionsLeadSomewhere(t *testing.T) {
	m := newManual(t)
	for _, page := range releasedPaths {
		m.check("a released version", page)
	}
	for _, anchor := range releasedRunbooks {
		m.check("a released alert", "docs/alerts.md#"+anchor)
	}
}

func TestTheIndexHasEveryPage(t *testing.T) {
	listed := map[string]bool{}
	for _, target := range linksOf(t, "docs/README.md") {
		listed[target] = true
	}
	// The pages of settings have their own index, which is generated.
	for _, page := range tracked(t, "docs/*/*.md", ":!docs/reference/settings/*") {
		if !listed[page] {
			t.Errorf("docs/README.md does not link to %s", page)
		}
	}
}
