package api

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
	MaxPage     = 1000
)

// Page selects a part of a list: ?limit=100&sort=-created&after=CURSOR.
type Page struct {
	Limit      int
	Sort       string // one of the sort keys of the list
	Descending bool
	After      []string // the sort key and the id of the last item before the page; nil on the first page
}

// Page reads the parameters of a list. sorts are its sort keys, with the default first.
func (c *Call) Page(sorts ...string) (Page, error) {
	var faults Faults
	p := Page{Limit: faults.WholeNumber(c.R.URL.Query(), "limit", defaultPage, 1, MaxPage), Sort: sorts[0]}
	if text := c.Query("sort"); text != "" {
		p.Sort, p.Descending = strings.CutPrefix(text, "-")
		if !slices.Contains(sorts, p.Sort) {
			faults.Parameter("sort", "is not one of "+strings.Join(sorts, ", ")+", with or without a - in front")
		}
	}
	if text := c.Query("after"); text != "" {
		var ok bool
		p.After, ok = parseCursor(text, p.Order())
		if !ok {
			faults.Parameter("after", NotNext)
		}
	}
	return p, faults.Err()
}

// NotNext is the error detail for a parameter "after" that is not a cursor returned by a previous page.
const NotNext = "is not the next of a page with this order"

func (p *Page) Order() string {
	if p.Descending {
		return "-" + p.Sort
	}
	return p.Sort
}

// Next returns the cursor after an item with these values.
func (p *Page) Next(values ...string) string {
	return EncodeCursor(append([]string{p.Order()}, values...))
}

func parseCursor(text, order string) (values []string, ok bool) {
	if !DecodeCursor(text, &values) || len(values) < 2 || values[0] != order {
		return nil, false
	}
	return values[1:], true
}

// EncodeCursor returns v as the value of the parameter after, which DecodeCursor reads.
func EncodeCursor(v any) string { return base64.RawURLEncoding.EncodeToString(must.JSON(v)) }

func DecodeCursor(text string, v any) bool {
	raw, err := base64.RawURLEncoding.DecodeString(text)
	return err == nil && json.Unmarshal(raw, v) == nil
}

// List is one page of a response.
type List[T any] struct {
	Items []T    `json:"items"`
	Next  string `json:"next,omitempty"` // cursor for the parameter "after"; absent on the last page
}

// Paginate returns a page of items that are all in memory. key returns an item's sort key and its id.
func Paginate[T any](items []T, p Page, key func(T) []string) List[T] {
	direction := 1
	if p.Descending {
		direction = -1
	}
	compare := func(a, b []string) int { return slices.Compare(a, b) * direction }
	wanted := slices.DeleteFunc(append([]T{}, items...), func(it T) bool {
		return p.After != nil && compare(key(it), p.After) <= 0
	})
	slices.SortFunc(wanted, func(a, b T) int { return compare(key(a), key(b)) })
	if len(wanted) <= p.Limit {
		return List[T]{Items: wanted}
	}
	return List[T]{wanted[:p.Limit], p.Next(key(wanted[p.Limit-1])...)}
}

// RespondWithPage responds with the requested page of a list that has only one sort order, named sort. key returns an
// item's sort key and its id.
func RespondWithPage[T any](c *Call, items []T, sort string, key func(T) []string) error {
	p, err := c.Page(sort)
	if err != nil {
		return err
	}
	return c.OK(Paginate(items, p, key))
}

// NotNil returns an empty list for nil, so that JSON has [] instead of null.
func NotNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// Sortable formats a time as text that sorts by time.
func Sortable(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// MaxPreviewTop is the largest number of callers that a preview lists.
const MaxPreviewTop = 10_000

// PreviewTop returns the parameter top, which is the number of callers that a preview lists.
func (c *Call) PreviewTop(otherwise int) (int, error) {
	var faults Faults
	top := faults.WholeNumber(c.R.URL.Query(), "top", otherwise, 1, MaxPreviewTop)
	return top, faults.Err()
}
