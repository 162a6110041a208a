// Package crssuite reads the regression tests of the Core Rule Set: requests, and the rules that must match them. It
// is for tests.
package crssuite

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	crstests "github.com/corazawaf/coraza-coreruleset/v4/tests"
	"go.yaml.in/yaml/v3"
)

// Case is one request of the suite.
type Case struct {
	Name   string
	Rule   int
	Want   []int // rules that must match
	Reject []int // rules that must not match

	Method, Target, Proto, Host string
	Header                      http.Header // without Host
	Body                        []byte

	raw []byte // the bytes of the request, if the suite has them
}

// Wire returns the bytes of the request.
func (c *Case) Wire() []byte {
	if c.raw != nil {
		return c.raw
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s %s\r\n", c.Method, c.Target, c.Proto)
	if c.Host != "" {
		fmt.Fprintf(&b, "Host: %s\r\n", c.Host)
	}
	names := make([]string, 0, len(c.Header))
	for n := range c.Header {
		names = append(names, n)
	}
	slices.Sort(names)
	for _, n := range names {
		for _, v := range c.Header[n] {
			if n == "Content-Length" && c.Header["Transfer-Encoding"] == nil && len(c.Body) > 0 {
				v = strconv.Itoa(len(c.Body))
			}
			fmt.Fprintf(&b, "%s: %s\r\n", n, v)
		}
	}
	b.WriteString("\r\n")
	b.Write(c.Body)
	return b.Bytes()
}

// file has the fields of a file of the suite that are used.
type file struct {
	RuleID int `yaml:"rule_id"`
	Tests  []struct {
		ID     int `yaml:"test_id"`
		Stages []stage
	}
}

type stage struct {
	Input struct {
		Method  string
		URI     string
		Version string
		Headers map[string]string
		Data    string
		Encoded string `yaml:"encoded_request"`
		Auto    *bool  `yaml:"autocomplete_headers"`
	}
	Output struct {
		Log struct {
			Expect []int `yaml:"expect_ids"`
			Reject []int `yaml:"no_expect_ids"`
		}
	}
}

// Load reads the suite's requests, once. Tests of responses are left out, and so are requests that no server would
// parse.
var Load = sync.OnceValues(func() ([]Case, error) {
	var out []Case
	err := each(false, func(c *Case, st *stage) {
		if c.read(st) {
			out = append(out, *c)
		}
	})
	return out, err
})

// withdrawn is a case that must no longer match. The suite is that of version 4.25.0, and the rules of 4.25.3 do not
// take the words "the function" for an error of PHP.
const withdrawn = "RESPONSE-953-DATA-LEAKAGES-PHP/953101.yaml#3.0"

// each calls f with every stage of the tests of requests, or of responses.
func each(responses bool, f func(*Case, *stage)) error {
	return fs.WalkDir(crstests.FS, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		wanted := strings.HasSuffix(name, ".yaml") && strings.HasPrefix(name, "RESPONSE") == responses
		if d.IsDir() || !wanted {
			return nil
		}
		text, err := fs.ReadFile(crstests.FS, name)
		if err != nil {
			return err
		}
		var tests file
		if err := yaml.Unmarshal(text, &tests); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for _, test := range tests.Tests {
			for i := range test.Stages {
				st := &test.Stages[i]
				c := &Case{
					Name:   fmt.Sprintf("%s#%d.%d", name, test.ID, i),
					Rule:   tests.RuleID,
					Want:   st.Output.Log.Expect,
					Reject: st.Output.Log.Reject,
				}
				if c.Name == withdrawn {
					c.Want, c.Reject = nil, c.Want
				}
				f(c, st)
			}
		}
		return nil
	})
}

// read fills c from a stage. It returns false if no server would parse the request.
func (c *Case) read(st *stage) bool {
	in := &st.Input
	if in.Encoded != "" {
		raw, err := base64.StdEncoding.DecodeString(in.Encoded)
		if err != nil {
			return false
		}
		r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(raw)))
		if err != nil {
			return false
		}
		var body bytes.Buffer
		if _, err := body.ReadFrom(r.Body); err != nil {
			return false
		}
		c.raw = raw
		c.Method = r.Method
		c.Target = r.RequestURI
		c.Proto = r.Proto
		c.Host = r.Host
		c.Header = r.Header
		c.Body = body.Bytes()
		return true
	}
	c.Method = cmp.Or(in.Method, "GET")
	c.Target = cmp.Or(in.URI, "/")
	c.Proto = cmp.Or(in.Version, "HTTP/1.1")
	c.Header = http.Header{}
	c.Body = []byte(in.Data)
	for k, v := range in.Headers {
		if strings.EqualFold(k, "host") {
			c.Host = v
		} else {
			k = http.CanonicalHeaderKey(k)
			c.Header[k] = append(c.Header[k], v)
		}
	}
	if len(c.Body) > 0 && (in.Auto == nil || *in.Auto) {
		if c.Header["Content-Type"] == nil {
			c.Header["Content-Type"] = []string{"application/x-www-form-urlencoded"}
		}
		if c.Header["Content-Length"] == nil {
			c.Header["Content-Length"] = []string{strconv.Itoa(len(c.Body))}
		}
	}
	return true
}

// Raw reports whether the suite has the bytes of the request.
func (c *Case) Raw() bool { return c.raw != nil }
