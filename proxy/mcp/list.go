package mcp

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"sluice/internal/memory"
	"sluice/proxy/body"
	"sluice/proxy/reject"
	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/header"
)

// maxListBytes bounds a page of a list, and an event of a stream that may have one.
const maxListBytes = 16 << 20

// UnreadableList is the error of a response from which the guard cannot remove what the caller may not use.
type UnreadableList struct{ cause error }

func (e *UnreadableList) Error() string {
	return "mcp: the server's list is unreadable: " + e.cause.Error()
}

// Rejection returns the response in place of the list.
func (e *UnreadableList) Rejection() *reject.Rejection {
	return &reject.Rejection{Code: reject.Withheld, Detail: "The MCP server's list could not be read.", Cause: e}
}

// filtersLists reports whether the response may have a list that depends on the caller. The stream of a GET may resume
// the response to any earlier request.
func (x *Exchange) filtersLists() bool {
	m := x.message.method
	if m == openStream {
		return x.guard.restricts()
	}
	return m != nil && m.list != nil && x.guard.tables[m.list.of].restricts
}

// filterResponse makes the client get only its part of the lists in a response.
func (x *Exchange) filterResponse(h http.Header, b *body.Response) error {
	media := header.MediaType(h)
	isEvents := media == "text/event-stream"
	if !isEvents && media != "application/json" {
		return &UnreadableList{errors.New("it is neither JSON nor an event stream")}
	}
	delete(h, "Etag")
	if h["Content-Encoding"] != nil && coding.Of(h) != coding.Identity {
		if err := x.decompress(h, b); err != nil {
			return err
		}
	}
	if isEvents {
		delete(h, "Content-Length")
		b.Filter = &eventFilter{exchange: x, memory: b.Account().Reservation()}
		return nil
	}
	if err := readList(b); err != nil {
		return err
	}
	held := b.Account().Reservation()
	defer held.Release()
	if err := held.Await(int64(len(b.Bytes())), memory.Response); err != nil {
		return err
	}
	filtered, err := x.filterMessage(b.Bytes())
	if err != nil {
		return &UnreadableList{err}
	}
	h["Content-Length"] = []string{strconv.Itoa(len(filtered))}
	return b.Replace(filtered)
}

func readList(b *body.Response) error {
	err := b.ReadAll(body.Limits{Size: maxListBytes})
	if err == body.ErrTooLarge {
		return &UnreadableList{err}
	}
	return err
}

// decompress decodes the whole response of a server that compresses although it was asked not to.
func (x *Exchange) decompress(h http.Header, b *body.Response) error {
	c := coding.Named(header.Single(h["Content-Encoding"]))
	if !c.CanDecode() || x.message.method == openStream { // that stream may never end
		return &UnreadableList{errors.New("it is compressed, against the request's Accept-Encoding")}
	}
	if err := readList(b); err != nil {
		return err
	}
	var plain body.Response
	defer plain.Free()
	err := b.Decode(c, body.Limits{Size: maxListBytes}, &plain)
	if err == memory.ErrShort {
		return err
	}
	if err != nil {
		return &UnreadableList{err}
	}
	delete(h, "Content-Encoding")
	return b.Replace(plain.Bytes())
}

// filterMessage returns a copy of a message of the server, with only the caller's part of its lists.
func (x *Exchange) filterMessage(text []byte) ([]byte, error) {
	root, ok := parse(text)
	if !ok {
		return nil, errors.New("it is not one JSON value in UTF-8")
	}
	result, err := root.member("result")
	if err != nil {
		return nil, err
	}
	out := make([]byte, 0, len(root)+len(private)+1)
	if !result.isSet() {
		return append(out, root...), nil
	}
	begin := cap(root) - cap(result) // both are parts of text
	out, err = x.appendResult(append(out, root[:begin]...), result)
	return append(out, root[begin+len(result):]...), err
}

// private keeps shared caches from giving one caller's list to another.
const private = `"cacheScope":"private"`

func (x *Exchange) appendResult(out []byte, result value) ([]byte, error) {
	var found [len(lists)]value
	names := []string{toolList.member, promptList.member, resourceList.member, templateList.member}
	if err := result.pick(names, found[:]); err != nil {
		return nil, fmt.Errorf("result: %w", err)
	}
	hasList := false
	for i, l := range lists {
		if found[i] == nil && l == x.message.method.list {
			return nil, errors.New("the result has no member " + l.member)
		}
		hasList = hasList || found[i] != nil
	}
	if !hasList {
		return append(out, result...), nil
	}
	out = append(out, '{')
	for name, member := range result.members() {
		if string(name) == `"cacheScope"` {
			continue
		}
		out = append(append(out, name...), ':')
		var err error
		out, err = x.appendMember(out, string(name[1:len(name)-1]), member)
		if err != nil {
			return nil, err
		}
		out = append(out, ',')
	}
	return append(out, private+"}"...), nil
}

// appendMember appends the value of a member of a result.
func (x *Exchange) appendMember(out []byte, name string, member value) ([]byte, error) {
	for _, l := range lists {
		if l.member == name {
			return x.appendList(out, l, member)
		}
	}
	return append(out, member...), nil
}

func (x *Exchange) appendList(out []byte, l *list, elements value) ([]byte, error) {
	if !elements.isSet() {
		return append(out, "[]"...), nil
	}
	if !elements.isArray() {
		return nil, errors.New(l.member + " is no array")
	}
	out = append(out, '[')
	empty := len(out)
	for element := range elements.items() {
		key, err := element.member(l.key)
		name, isText := key.text()
		if err != nil || !isText {
			return nil, fmt.Errorf("an element of %s has not exactly one %s", l.member, l.key)
		}
		if !x.shows(target{l.of, name}) {
			continue
		}
		if len(out) > empty {
			out = append(out, ',')
		}
		out = append(out, element...)
	}
	return append(out, ']'), nil
}

// shows reports whether the caller's lists have a target.
func (x *Exchange) shows(t target) bool {
	r := x.guard.find(t)
	switch r.judge(x.Caller) {
	case allowed:
		return true
	case lacksPermission:
		return r.StepUp && canStepUp(x.Caller)
	case needsLogin:
		return r.StepUp
	}
	return false
}
