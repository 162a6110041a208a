package benign

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/url"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
)

// Malformed requests would not measure the firewall, which may be right to reject them.
func TestRequestsAreWellFormed(t *testing.T) {
	long.Test(t)
	requests, err := Load()
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range requests {
		if _, err := r.HTTP(); err != nil {
			t.Error(err)
		}
		if err := wellFormed(r); err != nil {
			t.Errorf("%s, %s: %v\n%.2000s", r.Group, r.Name, err, r.Body)
		}
	}
}

func wellFormed(r *Request) error {
	switch media := r.mediaType(); {
	case len(r.Body) == 0:
	case media == "application/json", strings.HasSuffix(media, "+json"):
		for d := json.NewDecoder(bytes.NewReader(r.Body)); ; { // Splunk's clients send several documents
			if err := d.Decode(new(any)); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
		}
	case media == "application/xml", media == "text/xml", strings.HasSuffix(media, "+xml"):
		body := bytes.Replace(r.Body, []byte("version='1.1'"), []byte("version='1.0'"), 1) // Go does not support XML 1.1
		for d := xml.NewDecoder(bytes.NewReader(body)); ; {
			if _, err := d.Token(); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
		}
	case media == "application/x-www-form-urlencoded":
		_, err := url.ParseQuery(string(r.Body))
		return err
	case media == "multipart/form-data":
		_, params, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
		if err != nil {
			return err
		}
		form, err := multipart.NewReader(bytes.NewReader(r.Body), params["boundary"]).ReadForm(1 << 20)
		if err != nil {
			return err
		}
		return form.RemoveAll() // large parts are in temporary files
	}
	return nil
}

// Each group must be large enough for a meaningful percentage, and have a part that is not used for tuning.
func TestGroupsAreLarge(t *testing.T) {
	requests, err := Load()
	if err != nil {
		t.Fatal(err)
	}
	all, unseen, size := map[string]int{}, map[string]int{}, 0
	for _, r := range requests {
		all[r.Group]++
		size += len(r.Body)
		if r.Unseen {
			unseen[r.Group]++
		}
	}
	for group, n := range all {
		share := 100 * unseen[group] / n
		t.Logf("%-20s %4d requests, %2d %% unseen", group, n, share)
		if n < 100 || share < 10 || share > 35 {
			t.Errorf("%s has %d requests, and %d %% of them are unseen: want 100 or more, and about a fifth", group, n, share)
		}
	}
	t.Logf("%d requests, %d KB of bodies", len(requests), size>>10)
}
