package admin

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"sluice/internal/must"
)

// Limits of a page.
const (
	defaultPage = 100
	maxPage     = 1000
)

// page selects a part of a list: ?limit=100&sort=-created&after=CURSOR.
type page struct {
	limit      int
	sort       string // one of the sort keys of the list
	descending bool
	after      []string // values of the last item before the page: its sort key, then its id; nil: start at the beginning
}

// page reads the parameters of a list. sorts are its sort keys, with the default first.
func (c *call) page(sorts ...string) (page, error) {
	var faults faultList
	p := page{limit: faults.wholeNumber(c.r.URL.Query(), "limit", defaultPage, 1, maxPage), sort: sorts[0]}
	if text := c.query("sort"); text != "" {
		p.sort, p.descending = strings.CutPrefix(text, "-")
		if !slices.Contains(sorts, p.sort) {
			faults.parameter("sort", "is not one of "+strings.Join(sorts, ", ")+", with or without a - in front")
		}
	}
	if text := c.query("after"); text != "" {
		var ok bool
		p.after, ok = parseCursor(text, p.order())
		if !ok {
			faults.parameter("after", notNext)
		}
	}
	return p, faults.err()
}

// notNext is the fault of a cursor that no page has given.
const notNext = "is not the next of a page with this order"

func (p *page) order() string {
	if p.descending {
		return "-" + p.sort
	}
	return p.sort
}

// next returns the cursor after an item with these values.
func (p *page) next(values ...string) string {
	return encodeCursor(append([]string{p.order()}, values...))
}

func parseCursor(text, order string) (values []string, ok bool) {
	if !decodeCursor(text, &values) || len(values) < 2 || values[0] != order {
		return nil, false
	}
	return values[1:], true
}

func encodeCursor(v any) string { return base64.RawURLEncoding.EncodeToString(must.JSON(v)) }

func decodeCursor(text string, v any) bool {
	raw, err := base64.RawURLEncoding.DecodeString(text)
	return err == nil && json.Unmarshal(raw, v) == nil
}

// list is one page of a response.
type list[T any] struct {
	Items []T    `json:"items"`
	Next  string `json:"next,omitempty"` // the after of the next page; absent: this is the last one
}

// paginate returns a page of items that are all in memory. key returns an item's sort key and its id.
func paginate[T any](items []T, p page, key func(T) []string) list[T] {
	direction := 1
	if p.descending {
		direction = -1
	}
	compare := func(a, b []string) int { return slices.Compare(a, b) * direction }
	wanted := slices.DeleteFunc(append([]T{}, items...), func(it T) bool {
		return p.after != nil && compare(key(it), p.after) <= 0
	})
	slices.SortFunc(wanted, func(a, b T) int { return compare(key(a), key(b)) })
	if len(wanted) <= p.limit {
		return list[T]{Items: wanted}
	}
	return list[T]{wanted[:p.limit], p.next(key(wanted[p.limit-1])...)}
}

// respondWithPage responds with the page that the call asks for, of a list with one sort key. key is that of
// [paginate].
func respondWithPage[T any](c *call, items []T, sort string, key func(T) []string) error {
	p, err := c.page(sort)
	if err != nil {
		return err
	}
	return c.ok(paginate(items, p, key))
}

// NotNil returns an empty list for nil, so that JSON has [] instead of null.
func NotNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// sortable formats a time as text that sorts by time.
func sortable(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }
