package crs

import (
	"net/http"
	"net/netip"
	"strings"

	"sluice/internal/sniff"
	"sluice/waf/prefilter"
)

// Request is a request to inspect. It is only read.
type Request struct {
	Client  netip.Addr
	Method  string
	Target  string // request-target as received, in origin form
	Proto   string // HTTP/1.1, HTTP/2.0…
	Host    string
	Header  http.Header // without Host
	Body    []byte      // complete; empty when its type is not inspected
	Packed  int         // size of the body before decompression; 0 if it was not compressed
	Formats Formats     // may be nil
	Waiter  Waiter
	// Caller identifies the sender. What the caches know of long values serves only requests with the same Caller, and
	// the responses to them. Requests that are only tried out share the zero value.
	Caller Caller
}

// Caller identifies who has sent a request.
type Caller = prefilter.Caller

// Kind tells how a body is read.
type Kind uint8

// The kinds of bodies.
const (
	KindNone Kind = iota // not inspected
	KindJSON
	KindForm
	KindMultipart
	KindXML
	KindText // no structure; inspected in the way in which the engine inspects an unknown type
)

// KindOf returns how a body of this content type is read. It ignores case and white space, so that no type that a
// service accepts is missed. A body without a type is inspected.
func KindOf(contentType string) Kind {
	media := sniff.MediaOf(contentType)
	major, minor, _ := strings.Cut(media, "/")
	switch {
	case media == "application/x-www-form-urlencoded":
		return KindForm
	case media == "multipart/form-data", isBundle(media):
		return KindMultipart
	case jsonTypes.has(minor), strings.HasSuffix(minor, "+json"), media == "application/csp-report":
		return KindJSON
	case minor == "xml" || strings.HasSuffix(minor, "+xml"):
		return KindXML
	case media == "", major == "text", textTypes.has(minor):
		return KindText
	case major == "image", major == "audio", major == "video", major == "font",
		strings.HasPrefix(minor, "grpc"), strings.HasPrefix(minor, "connect+"),
		major == "application" && binaryTypes.has(minor), binarySuffixes.has(minor[strings.LastIndexByte(minor, '+')+1:]):
		return KindNone
	}
	return KindText // an unknown type may be read as anything
}

// DeclaresText reports whether a content type says that its body is a text, a document or a form.
func DeclaresText(contentType string) bool {
	kind := KindOf(contentType)
	return kind != KindNone && (kind != KindText || isTextType(sniff.MediaOf(contentType)))
}

// ReadsAll reports whether every body of this content type is inspected. For other types, see [RuleSet.Reads].
func (s *RuleSet) ReadsAll(contentType string) bool {
	if s.textsOnly {
		return DeclaresText(contentType)
	}
	// The rule set's defaults and the operator's rules may have something to say about any body.
	return KindOf(contentType) != KindNone
}

// Reads reports whether a body of this content type is inspected, as far as its beginning tells. Services may ignore
// the type, so JSON is inspected under any type. A body of an unknown type is inspected if it may be JSON, XML or a
// form; otherwise it is bytes.
func (s *RuleSet) Reads(contentType string, begin []byte) bool {
	switch {
	case contentType == "", s.ReadsAll(contentType):
		return true
	case KindOf(contentType) == KindNone:
		return s.profile.Second && sniff.MayBeJSON(begin)
	}
	return sniff.MayBeJSON(begin) || mayBeMarkupOrForm().Match(begin[:min(len(begin), 512)])
}

var mayBeMarkupOrForm = expression(`^(?:\x{feff}?\s*<|[\w.%&\[\]$+-]*(?:=|$))`)

// jsonTypes are the subtypes of JSON that do not end in +json.
var jsonTypes = set("json x-json x-amz-json-1.0 x-amz-json-1.1")

// textTypes are the subtypes of text formats that do not begin with text/.
var textTypes = set("graphql x-ndjson ndjson jsonl x-jsonl json-seq javascript yaml x-yaml sql toml")

// binaryTypes are the subtypes of application whose bodies contain no text for the rules.
var binaryTypes = set("x-protobuf msgpack x-msgpack pdf x-gzip x-tar wasm avro vnd.google.protobuf vnd.apache.parquet")

// binarySuffixes are the subtypes, or their ends behind a plus sign, of further such types.
var binarySuffixes = set("octet-stream proto protobuf cbor zip gzip zstd der")

// processors are the engine's names for the kinds.
var processors = [...]string{
	KindJSON: "JSON", KindForm: "URLENCODED", KindMultipart: "MULTIPART", KindXML: "XML", KindText: "URLENCODED",
}
