package benign

import (
	"cmp"
	"embed"
	"fmt"
	"hash/fnv"
	"io/fs"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
)

//go:embed data/*.txt
var files embed.FS

// template is a shape: a request with placeholders, which are words between « and ».
type template struct {
	group, name string
	line        int // in its file
	times       int // how many requests are generated from it
	unseen      bool
	head, body  string
}

// Load returns all requests, by group. They are generated once. Callers must not change them.
var Load = sync.OnceValues(func() ([]*Request, error) {
	names, err := fs.Glob(files, "data/*.txt")
	if err != nil {
		return nil, err
	}
	lists := make(map[string][]string)
	var shapes []template
	for _, name := range names {
		text, err := files.ReadFile(name)
		if err != nil {
			return nil, err
		}
		group := strings.TrimSuffix(path.Base(name), ".txt")
		found, err := parse(group, string(text), lists)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		holdOut(found)
		shapes = append(shapes, found...)
	}
	var out []*Request
	for i := range shapes {
		s := &shapes[i]
		for n := range s.times {
			r, err := s.request(lists, n)
			if err != nil {
				return nil, fmt.Errorf("data/%s.txt:%d: %w", s.group, s.line, err)
			}
			out = append(out, r)
		}
	}
	return out, nil
})

// parse reads a file. "== " begins a shape, ":: " a list with one entry on each line, and "::: " a list whose
// entries have several lines and are separated by %%.
func parse(group, text string, lists map[string][]string) (shapes []template, err error) {
	for line, rest := 1, text; rest != ""; {
		end := len(rest)
		for _, start := range []string{"\n== ", "\n:: ", "\n::: "} {
			if i := strings.Index(rest[1:], start); i >= 0 {
				end = min(end, i+2)
			}
		}
		block := rest[:end]
		title, content, _ := strings.Cut(block, "\n")
		kind, name, _ := strings.Cut(title, " ")
		content = strings.TrimRight(content, "\n")
		switch kind {
		case "==":
			s := template{group: group, name: name, line: line, times: 1}
			if before, times, found := strings.CutLast(name, " ×"); found && before != "" {
				s.name = before
				if s.times, err = strconv.Atoi(times); err != nil {
					return nil, fmt.Errorf("line %d: %w", line, err)
				}
			}
			s.head, s.body, _ = strings.Cut(content, "\n\n")
			shapes = append(shapes, s)
		case "::":
			lists[name] = append(lists[name], strings.Split(content, "\n")...)
		case ":::":
			lists[name] = append(lists[name], strings.Split(content, "\n%%\n")...)
		case "#":
		default:
			return nil, fmt.Errorf("line %d: %q begins neither a shape nor a list", line, title)
		}
		line += strings.Count(block, "\n")
		rest = rest[end:]
	}
	return shapes, nil
}

// hash returns the same number for the same text on every machine.
func hash(text string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text))
	x := h.Sum64() // its low bits hardly depend on the first letters
	x ^= x >> 32
	x *= 0x9e3779b97f4a7c15
	return x ^ x>>29
}

// isHeldOut reports whether a text is not used for tuning.
func isHeldOut(text string) bool { return hash(text)%5 == 0 }

// holdOut marks shapes as unseen, in the order of their hashes, until they have a fifth of the requests of a
// group.
func holdOut(shapes []template) {
	order := make([]*template, len(shapes))
	all := 0
	for i := range shapes {
		order[i] = &shapes[i]
		all += shapes[i].times
	}
	slices.SortFunc(order, func(a, b *template) int { return cmp.Compare(hash(a.name), hash(b.name)) })
	for n := 0; n < all/5; order = order[1:] {
		order[0].unseen = true
		n += order[0].times
	}
}

// request generates the nth request of the shape.
func (t *template) request(lists map[string][]string, n int) (*Request, error) {
	f := &filler{Rand: rand.New(rand.NewPCG(hash(t.group+"/"+t.name), uint64(n))), lists: lists, unseen: t.unseen}
	r := &Request{
		Group: t.group, Name: t.name, Unseen: t.unseen,
		Host: "api.example.com", Header: make(map[string][]string),
	}
	f.head(r, t.head)
	if t.body != "" {
		f.write(r, t.body)
	}
	return r, f.err
}
