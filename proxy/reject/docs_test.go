package reject

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"sluice/internal/problem"
)

var update = flag.Bool("update", false, "rewrite generated documents")

// TestErrorsDocIsTrue checks that docs/reference/errors.md agrees with the table of rejections.
func TestErrorsDocIsTrue(t *testing.T) {
	var b bytes.Buffer
	b.WriteString(strings.ReplaceAll(`# Errors

sluice returns its own errors as @application/problem+json@ (RFC 9457): @type@, @title@, @status@, @detail@ and
@request_id@. A 429 also has @violated-policies@, @tenant@, @tier@, @limit@, @remaining@ and @retry_after@. Callers of
gRPC, gRPC-Web and Connect get the error [in their protocol](../guides/browsers.md#grpc-grpc-web-and-connect). A person who opens
an address in a browser gets [a page](../guides/responses.md#error-pages).

@type@ is @`+problem.DocsURL+`@ and a word of the table. It is a name that clients can compare, and
not the address of a page: this page explains it. For 429 it is the registered
@`+problem.QuotaExceeded+`@.

In the access log, @origin@ is the word of the table, and @error@ is the private cause, which clients never see. When the
service responded, @origin@ is @upstream@, also for an error. 499 means that the client left first.

The table has the usual @detail@. Many responses have a more exact one, so compare @type@, never @detail@.

| word | status | title | detail |
| --- | --- | --- | --- |
`, "@", "`"))
	for _, r := range codes {
		fmt.Fprintf(&b, "| `%s` | %d | %s | %s |\n", r.Word, r.Status, r.Title, r.Detail)
	}
	b.WriteString("\nThis table is generated: `make generate`.\n")
	const path = "../../docs/reference/errors.md"
	if *update {
		if err := os.WriteFile(path, b.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	have, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(have, b.Bytes()) {
		t.Errorf("%s is not what the table says; run make generate", path)
	}
}

func TestCodesAreComplete(t *testing.T) {
	words := make(map[string]bool)
	for c, r := range codes {
		if r.Word == "" || r.Status < 400 || r.Title == "" || !strings.HasSuffix(r.Detail, ".") || words[r.Word] {
			t.Errorf("row %d: %+v", c+1, r)
		}
		words[r.Word] = true
	}
}
