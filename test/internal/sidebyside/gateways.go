// Package sidebyside sends the same requests through sluice and through another gateway.
package sidebyside

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit"
)

// Sample is a request for both gateways.
type Sample struct {
	Scheme, Method, Host, Target string
	Fields                       []string
}

func (s Sample) Path() string { return strings.Split(s.Target, "?")[0] }

// Reply is what became of a request.
type Reply struct {
	Status            int // 444 when the connection was closed
	Location, Service string
	Got               map[string]string // headers at the service
	Seen              string            // headers and text at the client
}

func (r Reply) Refused() bool {
	return r.Service == "" && slices.Contains([]int{400, 401, 403, 405, 413, 429, 444}, r.Status)
}

// Doors are the addresses of a gateway by scheme, and its clients.
type Doors struct {
	Addresses map[string]string
	clients   map[string]*http.Client // by their address
}

func NewDoors(t *testing.T) *Doors {
	return &Doors{map[string]string{"http": testkit.FreeAddr(t), "https": testkit.FreeAddr(t)},
		map[string]*http.Client{}}
}

// NginxTempPaths keeps nginx in its own folder. By default, it creates these folders in /var/lib/nginx.
const NginxTempPaths = "client_body_temp_path body; proxy_temp_path proxy; " +
	"fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;\n"

func StartNginxWith(t *testing.T, text string) *Doors {
	d, dir := NewDoors(t), t.TempDir()
	text = strings.NewReplacer("listen 80", "listen "+d.Addresses["http"], "listen 443",
		"listen "+d.Addresses["https"]).Replace(text)
	for name, text := range map[string]string{
		"proxy_params": "proxy_set_header Host $http_host;\n",
		"nginx.conf": "daemon off; master_process off; pid nginx.pid; error_log stderr; events {}\n" +
			"http { access_log off; " + NginxTempPaths + text + "}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := testkit.Start(t, testkit.Command{Path: "nginx", Args: []string{"-e", "stderr", "-p", dir, "-c", "nginx.conf"}})
	p.Eventually(testkit.Timeout, func() error {
		_, err := os.Stat(filepath.Join(dir, "nginx.pid")) // it is written when nginx listens
		return err
	})
	return d
}

func StartImported(t *testing.T, config string) *Doors {
	d := NewDoors(t)
	config = strings.NewReplacer("':80'", d.Addresses["http"], "':443'", d.Addresses["https"], "{{",
		`{{"{{"}}`).Replace(config)
	// The firewall only logs by default, and would take most of the time of this test to start.
	g := testkit.StartGateway(t, config+"\nwaf: {mode: off}\nadmin: {address: \"{{.Admin}}\"}\nnode: {data_dir: "+
		"\"{{.Dir}}/data\"}\n", nil)
	t.Cleanup(g.Kill) // there is nothing to drain
	return d
}

func (d *Doors) Client(t *testing.T, from string) *http.Client {
	if d.clients[from] == nil {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		transport := &http.Transport{
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // one certificate stands for all hosts
			DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
				return dialer.DialContext(ctx, network,
					d.Addresses[map[bool]string{true: "https", false: "http"}[strings.HasSuffix(address, ":443")]])
			},
		}
		t.Cleanup(transport.CloseIdleConnections)
		d.clients[from] = &http.Client{Transport: transport, Timeout: testkit.Timeout,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	}
	return d.clients[from]
}

func (d *Doors) Send(t *testing.T, p Sample) Reply {
	header := http.Header{}
	from, size := "127.0.0.1", 0
	for _, field := range p.Fields {
		switch name, value, _ := strings.Cut(field, "="); name {
		case "from":
			from = value
		case "size":
			size, _ = strconv.Atoi(value) // 0 shows in the test's result
		default:
			header.Set(name, value)
		}
	}
	r, err := http.NewRequest(p.Method, p.Scheme+"://"+p.Host+p.Target, strings.NewReader(strings.Repeat("x", size)))
	if err != nil {
		t.Fatal(err)
	}
	r.Header = header
	resp, err := d.Client(t, from).Do(r)
	if errors.Is(err, io.EOF) || (err != nil && strings.Contains(err.Error(), "reset by peer")) {
		return Reply{Status: 444}
	} else if err != nil {
		t.Fatalf("%+v: %v", p, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("%+v: %v", p, err)
	}
	a := Reply{Status: resp.StatusCode, Service: resp.Header.Get("X-Service"), Got: map[string]string{}}
	if to, err := resp.Location(); err == nil {
		to.Host = to.Hostname() // the gateways have different ports
		a.Location = to.String()
	}
	for name, values := range resp.Header {
		if name, ok := strings.CutPrefix(name, "X-Got-"); ok {
			a.Got[name] = strings.Join(values, ", ")
		}
	}
	if a.Service != "" || a.Status < 300 {
		for _, name := range []string{"X-Seen-A", "X-Seen-Own", "Cache-Control", "Access-Control-Allow-Origin"} {
			if name[0] == 'X' || (name[0] == 'C' && a.Service != "") || (name[0] == 'A' && header.Get("Origin") != "") {
				a.Seen += resp.Header.Get(name) + "|"
			}
		}
	}
	if a.Service == "" && a.Status < 300 {
		a.Seen += string(body)
	}
	return a
}
