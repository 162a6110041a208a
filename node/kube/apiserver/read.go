package apiserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"sluice/node/kube/object"
)

// Limits of what the API server sends.
const (
	pageSize = 500
	// maxValueBytes bounds an item of a list, an event, and any other response. The API server stores at most 3 MiB,
	// but JSON may need six bytes for one of a ConfigMap.
	maxValueBytes = 16 << 20
	maxObjects    = 250_000 // of one kind
	maxPages      = 10_000
)

// errTooLarge is wrapped by the errors of responses that are beyond a limit.
var errTooLarge = errors.New("beyond a limit")

// valueReader reads the JSON values of a response one at a time, so that a page is never in memory as a whole.
type valueReader struct {
	decoder *json.Decoder
	body    io.Reader
	left    int // bytes for the current value
}

func newValueReader(body io.Reader) *valueReader {
	r := &valueReader{body: body, left: maxValueBytes}
	r.decoder = json.NewDecoder(r)
	return r
}

// Read implements [io.Reader] for the decoder.
func (r *valueReader) Read(p []byte) (int, error) {
	if r.left == 0 {
		return 0, fmt.Errorf("%w: an object has more than %d MiB", errTooLarge, maxValueBytes>>20)
	}
	n, err := r.body.Read(p[:min(len(p), r.left)])
	r.left -= n
	return n, err
}

func (r *valueReader) next(value any) error {
	r.left = maxValueBytes
	return r.decoder.Decode(value)
}

// listMeta is the metadata of a page.
type listMeta struct{ ResourceVersion, Continue string }

// page reads a page of a list, and calls each with its items.
func (r *valueReader) page(each func(item []byte) error) (meta listMeta, _ error) {
	if open, err := r.decoder.Token(); err != nil || open != json.Delim('{') {
		return meta, errors.Join(errors.New("the response is not a list"), err)
	}
	for r.decoder.More() {
		key, err := r.decoder.Token()
		if err != nil {
			return meta, err
		}
		switch key {
		case "metadata":
			err = r.next(&meta)
		case "items":
			err = r.items(each)
		default:
			err = r.next(new(json.RawMessage))
		}
		if err != nil {
			return meta, err
		}
	}
	_, err := r.decoder.Token() // a page that was cut off has no end
	return meta, err
}

func (r *valueReader) items(each func(item []byte) error) error {
	open, err := r.decoder.Token()
	if err != nil || open == nil {
		return err
	}
	if open != json.Delim('[') {
		return errors.New("the items are not a list")
	}
	var item json.RawMessage
	for r.decoder.More() {
		if err := r.next(&item); err != nil {
			return err
		}
		if err := each(item); err != nil {
			return err
		}
	}
	_, err = r.decoder.Token()
	return err
}

// selection says which objects a list or a watch is for.
type selection struct {
	kind      *object.Kind
	namespace string // "": all
	accept    string // see [Request]
}

func (s selection) request(query string) Request {
	path := s.kind.PathIn(s.namespace) + "?" + query + "&" + s.kind.Query
	return Request{Method: http.MethodGet, Path: path, Accept: s.accept}
}

// list calls each with every selected object, and returns the version of the list. It names no version itself, so the
// API server responds with its most recent state. each must not keep the text.
func (c *Client) list(ctx context.Context, s selection, each func([]byte) error) (string, error) {
	count := 0
	counted := func(item []byte) error {
		count++
		if count > maxObjects {
			return errTooMany
		}
		return each(item)
	}
	next := ""
	for range maxPages {
		request := s.request(fmt.Sprintf("limit=%d&continue=%s", pageSize, url.QueryEscape(next)))
		meta, err := c.page(ctx, request, counted)
		if err != nil || meta.Continue == "" {
			return meta.ResourceVersion, err
		}
		next = meta.Continue
	}
	return "", fmt.Errorf("%w: the list has more than %d pages", errTooLarge, maxPages)
}

var errTooMany = fmt.Errorf("%w: there are more than %d objects", errTooLarge, maxObjects)

func (c *Client) page(ctx context.Context, r Request, each func([]byte) error) (listMeta, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	body, err := c.open(ctx, r)
	if err != nil {
		return listMeta{}, err
	}
	defer body.Close()
	return newValueReader(body).page(each)
}

// Version identifies the spec of an object that has a generation.
type Version struct {
	UID        string
	Generation int64
}

// onlyMetadata asks for a list without specs and status.
const onlyMetadata = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json"

// Versions returns the objects of a kind that exist now in a namespace, or in all. A kind that the API server does not
// know has none.
func (c *Client) Versions(ctx context.Context, k *object.Kind, namespace string) (map[object.Key]Version, error) {
	versions := map[object.Key]Version{}
	_, err := c.list(ctx, selection{k, namespace, onlyMetadata}, func(item []byte) error {
		meta := identify(item)
		versions[meta.Key(k)] = Version{meta.UID, meta.Generation}
		return nil
	})
	if Status(err) == http.StatusNotFound {
		return nil, nil
	}
	return versions, err
}

// Version is [Client.Versions] for one object.
func (c *Client) Version(ctx context.Context, key object.Key) (_ Version, exists bool, _ error) {
	const accept = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json"
	var text json.RawMessage
	err := c.Do(ctx, Request{Method: http.MethodGet, Path: key.Path(), Accept: accept}, &text)
	if Status(err) == http.StatusNotFound {
		return Version{}, false, nil
	}
	meta := identify(text)
	return Version{meta.UID, meta.Generation}, err == nil, err
}

// identify returns the metadata of an object without its labels, as far as it can be read.
func identify(text []byte) object.Meta {
	var o struct {
		Metadata struct {
			Name, Namespace, UID, ResourceVersion, CreationTimestamp string
			Generation                                               int64
		}
	}
	_ = json.Unmarshal(text, &o) // a field of another type stays empty
	m := &o.Metadata
	return object.Meta{
		Name: m.Name, Namespace: m.Namespace, UID: m.UID, ResourceVersion: m.ResourceVersion,
		Generation: m.Generation, Created: m.CreationTimestamp,
	}
}
