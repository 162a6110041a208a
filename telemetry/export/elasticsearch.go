package export

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"strings"

	"sluice/internal/must"
	"sluice/telemetry/segment"
)

// NewElasticsearch pushes to the bulk API of Elasticsearch or OpenSearch. Each line becomes a document with an
// @timestamp, created in INDEX-STREAM, which may be a data stream. Its id is a digest of the line, so a request that is
// repeated creates no duplicates.
func NewElasticsearch(o HTTPOptions) Protocol {
	index := o.Index + "-" + o.Stream
	action := fmt.Appendf(nil, `{"create":{"_index":%s`, must.JSON(index))
	b := &bulk{action: action, node: o.Node, objects: map[string]bool{}}
	// Such a stream may accept a document that does not fit, for its failure store, without saying why.
	b.objects["host"], _ = path.Match("logs-*-*", index) // the pattern is valid
	o.URL = withPath(o.URL, "/_bulk")
	return newHTTPPush(o, encoding{contentType: "application/x-ndjson", encode: b.encode, inspect: b.inspect})
}

// bulk writes requests of the bulk API and reads their responses.
type bulk struct {
	action  []byte // the start of the line before each document
	node    string
	noIDs   bool            // the index does not accept them
	objects map[string]bool // fields that the index has as objects, and that are sent under another name
}

// ecsNames has the names that the Elastic Common Schema gives to fields whose own names are objects there.
var ecsNames = map[string]string{
	"host": "url.domain", "user_agent": "user_agent.original", "error": "error.message",
	"service": "service.target.name", "rule": "rule.id",
}

func (b *bulk) encode(dst, lines []byte) []byte {
	equal := map[[sha256.Size]byte]int{} // how often each line has come
	for _, line := range each(lines) {
		dst = b.appendAction(dst, line, equal)
		dst = append(dst, `{"@timestamp":"`...)
		dst = append(lineTime(line).UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z"), '"')
		for name, v := range fields(line) {
			key := name.Raw
			if b.objects[name.Str] {
				key = `"` + cmp.Or(ecsNames[name.Str], "sluice."+name.Str) + `"`
			}
			dst = append(dst, ',')
			dst = append(dst, key...)
			dst = append(dst, ':')
			dst = append(dst, v.Raw...)
		}
		dst = append(dst, "}\n"...)
	}
	return dst
}

// appendAction appends the line before a document. Its id begins with the time, because Lucene finds ordered ids faster.
func (b *bulk) appendAction(dst, line []byte, equal map[[sha256.Size]byte]int) []byte {
	dst = append(dst, b.action...)
	if !b.noIDs {
		digest := sha256.Sum256(append([]byte(b.node), line...))
		ms, _ := segment.Time(line)
		dst = fmt.Appendf(dst, `,"_id":"%x-%x-%d"`, ms, digest[:12], equal[digest])
		equal[digest]++
	}
	return append(dst, "}}\n"...)
}

// rejectsIDs matches the errors of indexes that make all ids themselves, such as time series.
var rejectsIDs = regexp.MustCompile(`(?i)Document ID is not supported|_id must be unset`)

var mappedAsObject = regexp.MustCompile(`^(?:\[\d+:\d+\] )?object mapping for \[(\w+)\] tried to parse field`)

var errFailureStore = errors.New("the document does not fit the mapping, and is in the failure store of the stream")

// inspect finds the documents that a bulk request did not create. The status of the response is 200 even when none
// was created.
func (b *bulk) inspect(body, lines []byte) (again []byte, refused int, err error) {
	var result struct {
		Errors bool `json:"errors"`
		Items  []map[string]struct {
			Status       int                           `json:"status"`
			FailureStore string                        `json:"failure_store"`
			Error        struct{ Type, Reason string } `json:"error"`
		} `json:"items"`
	}
	if err := json.Unmarshal(body, &result); err != nil {
		return lines, 0, fmt.Errorf("the response is not a bulk response: %w", err)
	}
	if !result.Errors && !bytes.Contains(body, []byte(`"failure_store"`)) {
		return nil, 0, nil
	}
	var learnt []string
	sentIDs := !b.noIDs
	for i, line := range each(lines) {
		if i >= len(result.Items) {
			break
		}
		for _, item := range result.Items[i] {
			if item.FailureStore == "used" {
				refused++
				err = errFailureStore
			}
			hasIt := sentIDs && item.Error.Type == "version_conflict_engine_exception" // from an earlier request
			if item.Status < 300 || hasIt {
				continue
			}
			idRejected := sentIDs && rejectsIDs.MatchString(item.Error.Reason)
			b.noIDs = b.noIDs || idRejected
			object := mappedAsObject.FindStringSubmatch(item.Error.Reason)
			renamed := object != nil && !b.objects[object[1]]
			if renamed {
				learnt = append(learnt, object[1])
			}
			if !renamed && !idRejected && refusesDocument(item.Status, item.Error.Type) {
				refused++
			} else {
				again = append(append(again, line...), '\n')
			}
			err = fmt.Errorf("document rejected with %d: %s: %s", item.Status, item.Error.Type, item.Error.Reason)
		}
	}
	for _, name := range learnt {
		b.objects[name] = true
	}
	return again, refused, err
}

// withPath returns the address with a path that ends in suffix. Its query stays.
func withPath(address, suffix string) string {
	base, query, hasQuery := strings.Cut(address, "?")
	base = strings.TrimSuffix(base, "/")
	if !strings.HasSuffix(base, suffix) {
		base += suffix
	}
	if hasQuery {
		return base + "?" + query
	}
	return base
}

// refusesDocument reports whether an error in a bulk response is caused by the document. Errors of the index,
// the permissions or the cluster can be fixed, so those documents are sent again.
func refusesDocument(status int, kind string) bool {
	switch kind {
	case "index_closed_exception", "invalid_index_name_exception",
		"validation_exception": // the cluster has reached its maximum of shards
		return false
	}
	return status == http.StatusConflict || refusesLines(status)
}
