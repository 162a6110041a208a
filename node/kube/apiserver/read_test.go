package apiserver

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"sluice/node/kube/object"
)

// endless is a text that repeats one letter, and counts what is read of it.
type endless struct{ bytes int }

func (e *endless) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = 'a'
	}
	e.bytes += len(p)
	return len(p), nil
}

func TestAValueWithoutAnEndIsRefused(t *testing.T) {
	var filler endless
	body := io.MultiReader(strings.NewReader(`{"items": [{}, {"data": "`), &filler)
	items := 0
	_, err := newValueReader(body).page(func([]byte) error {
		items++
		return nil
	})
	if !errors.Is(err, errTooLarge) || items != 1 || filler.bytes > maxValueBytes {
		t.Errorf("%v after %d items and %d bytes; want the limit after one item", err, items, filler.bytes)
	}
}

func TestAListThatIsCutOffIsAnError(t *testing.T) {
	for _, text := range []string{``, `[]`, `{"items": [{}`, `{"items": [{}]`, `{"items": {}}`} {
		if _, err := newValueReader(strings.NewReader(text)).page(func([]byte) error { return nil }); err == nil {
			t.Errorf("%q counts as a whole list", text)
		}
	}
}

func TestAListWithoutALastPageIsRefused(t *testing.T) {
	client := clientOf(func(*http.Request) (int, string) { return 200, `{"metadata": {"continue": "more"}}` })
	if _, err := client.Versions(t.Context(), object.HTTPRoutes, ""); !errors.Is(err, errTooLarge) {
		t.Errorf("got %v, want the limit", err)
	}
}

func TestEachNamespaceHasItsOwnBudget(t *testing.T) {
	budget := &Budget{NamespaceBytes: 10_000, TotalBytes: 20_000}
	var last Event
	f := follower{kind: object.ConfigMaps, budget: budget, sizes: map[object.Key]int64{}}
	f.report = func(e Event) { last = e }
	for _, step := range []struct {
		event, namespace, name, key string
		want                        string
	}{
		{"ADDED", "lab", "a", "ca.crt", "read"},
		{"MODIFIED", "lab", "a", "ca.crt", "read"},
		{"ADDED", "lab", "b", "ca.crt", "unread"},
		{"ADDED", "lab", "c", "ignored", "read"},
		{"ADDED", "shop", "a", "ca.crt", "read"},
		{"DELETED", "lab", "a", "ca.crt", "read"},
		{"MODIFIED", "lab", "b", "ca.crt", "read"},
		{"ADDED", "blog", "a", "ca.crt", "failed"},
	} {
		text := fmt.Sprintf(`{"metadata": {"namespace": %q, "name": %q}, "data": {%q: %q}}`,
			step.namespace, step.name, step.key, strings.Repeat("a", 7000))
		got := "read"
		if err := f.handle(step.event, []byte(text)); err != nil {
			got = "failed"
		} else if last.Objects[0].Metadata().Unread != "" {
			got = "unread"
		}
		if got != step.want {
			t.Errorf("%+v: %s", step, got)
		}
	}
}

func TestAHugeObjectKeepsOnlyItsName(t *testing.T) {
	budget := &Budget{NamespaceBytes: 1 << 30, TotalBytes: 1 << 30}
	f := follower{kind: object.HTTPRoutes, budget: budget, sizes: map[object.Key]int64{}}
	o, err := f.decode([]byte(`{"metadata": {"name": "r"}, "spec": {"rules": [{}]}` + strings.Repeat(" ", 3<<20) + `}`))
	if r := o.(*object.Route); err != nil || r.Name != "r" || r.Unread == "" || r.Spec.Rules != nil {
		t.Errorf("got %+v and %v, want only the name and the reason", r, err)
	}
}
