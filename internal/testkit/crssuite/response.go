package crssuite

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
)

// Response is a response that the suite tests.
type Response struct {
	Name         string
	Want, Reject []int // as in Case
	Status       int
	Header       http.Header
	Body         []byte
}

// Responses reads the suite's tests of responses, once. Their requests tell a special server what to return. Tests
// that need another server are left out.
var Responses = sync.OnceValues(func() ([]Response, error) {
	var out []Response
	var wrong error
	err := each(true, func(c *Case, st *stage) {
		if st.Input.URI != "/reflect" {
			return
		}
		var instructions struct {
			Status  int
			Headers map[string]string
			Body    string
			Encoded string `json:"encodedBody"`
		}
		if err := json.Unmarshal([]byte(st.Input.Data), &instructions); err != nil {
			instructions.Body = st.Input.Data // the server returns it unchanged
		}
		r := Response{Name: c.Name, Want: c.Want, Reject: c.Reject, Status: instructions.Status, Header: http.Header{}, Body: []byte(instructions.Body)}
		if r.Status == 0 {
			r.Status = http.StatusOK
		}
		for name, value := range instructions.Headers {
			r.Header.Set(name, value)
		}
		if r.Header["Content-Type"] == nil {
			r.Header.Set("Content-Type", "text/plain")
		}
		if instructions.Encoded != "" {
			body, err := base64.StdEncoding.DecodeString(strings.TrimSpace(instructions.Encoded))
			if err != nil {
				wrong = fmt.Errorf("%s: %w", c.Name, err)
				return
			}
			r.Body = body
		}
		out = append(out, r)
	})
	if err == nil {
		err = wrong
	}
	return out, err
})
