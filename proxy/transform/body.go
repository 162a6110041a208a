package transform

import (
	"bytes"
	"errors"
	"strings"

	"sluice/internal/jsonedit"
	"sluice/internal/memory"
	"sluice/internal/problem"
	"sluice/proxy/body"
	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/header"
)

// BodyFields are the fields that describe the bytes of a body, and are wrong for a changed one.
var BodyFields = [...]string{"Content-Encoding", "Content-Md5", "Digest", "Content-Digest", "Repr-Digest"}

// bodyChanges are compiled changes to a JSON body.
type bodyChanges struct {
	edit   *jsonedit.Edit
	set    []jsonTemplate
	max    int
	passes bool   // what cannot be changed is forwarded as it is
	tag    string // what entity tags get in addition, because the changed body is another one
}

// jsonTemplate is the value of a member: a text with placeholders, or a JSON text.
type jsonTemplate struct {
	text *Template // nil: literal
	json string
}

// change returns the changed text.
func (c *bodyChanges) change(v *Values, text []byte) ([]byte, error) {
	return c.edit.Append(make([]byte, 0, len(text)+256), text, func(b []byte, i int) ([]byte, bool) {
		member := &c.set[i]
		if member.text == nil {
			return append(b, member.json...), true
		}
		value, ok := member.text.Expand(v)
		if !ok {
			return b, false
		}
		return problem.AppendString(b, value), true
	})
}

// unchangeable returns the error, or nil if the route forwards what cannot be changed.
func (c *bodyChanges) unchangeable(err *Error) error {
	if c.passes {
		return nil
	}
	return err
}

// changeRequest changes the JSON body of a request. Many services do not look at Content-Type, so what looks like an
// object or an array is changed, whatever its type. Otherwise a client could keep a member from being changed.
func (c *bodyChanges) changeRequest(v *Values, b *body.Request) error {
	h := v.HTTP.Header
	media := header.MediaType(h)
	if strings.HasPrefix(media, "application/grpc") { // its client may wait for a response before it sends anything
		if !c.passes {
			b.Filter(new(rpcGuard))
		}
		return nil
	}

	declaredJSON := header.IsJSON(media) || len(h["Content-Type"]) == 0 // FastAPI takes a body without a type for JSON
	result, mayBeJSON, err := c.read(b, declaredJSON, body.DeclaredCodings(h).Compression)
	switch {
	case err != nil, !mayBeJSON:
		return err
	case result == body.TooLarge:
		return c.unchangeable(&Error{Kind: TooLarge, Limit: c.max})
	}

	text, err := c.content(b, coding.Of(h))
	switch {
	case errors.Is(err, memory.ErrShort):
		return err
	case errors.Is(err, coding.ErrTooLarge):
		return c.unchangeable(&Error{Kind: TooLarge, Limit: c.max})
	case err != nil:
		return c.unchangeable(&Error{Kind: UnknownCoding})
	}

	changed, err := c.change(v, text)
	switch {
	case err == nil:
		b.Replace(changed)
		return nil
	case !declaredJSON && bytes.IndexByte(text, 0) < 0: // it only looked like JSON; in UTF-16 it might be
		return nil
	}
	return c.unchangeable(&Error{Detail: "The body is not JSON in UTF-8.", Cause: err})
}

// read reads a body ahead, and reports whether a service may read it as JSON, with or without decompressing it.
func (c *bodyChanges) read(
	b *body.Request, declaredJSON bool, in coding.Coding,
) (result body.Result, mayBeJSON bool, err error) {
	if declaredJSON {
		result, err = b.ReadAll(c.max)
		return result, true, err
	}
	if in == coding.Identity {
		result, err = b.ReadPrefix(c.max, body.MayBeJSONObject)
		return result, body.MayBeJSONObject(b.Bytes()), err
	}
	result, err = b.ReadPrefix(c.max, nil) // the sender chooses how many bytes come before the first one of the content
	if err != nil || !in.CanDecode() || body.MayBeJSONObject(b.Bytes()) {
		return result, true, err
	}
	held := b.Account().Reservation()
	defer held.Release()
	begin, err := in.DecompressPrefix(b.Bytes(), body.SniffBytes, coding.Room{Memory: &held, Use: memory.Required})
	return result, body.MayBeJSONObject(begin), err
}

// content returns a complete body without its coding. It also decompresses what [body.Request.Decode] leaves because
// services read it in different ways, since the service gets a changed body uncompressed.
func (c *bodyChanges) content(b *body.Request, in coding.Coding) ([]byte, error) {
	if in == coding.Identity {
		return b.Bytes(), nil
	}
	decoded, err := b.Decode(c.max)
	if decoded != nil || err != nil {
		return decoded, err
	}
	return in.Decompress(b.Bytes(), c.max, b.ContentRoom())
}
