package store

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// CheckURL reports what is wrong with the URL of a database and with the files that it names, as far as that is
// known without a connection.
func CheckURL(address string) error {
	if !strings.HasPrefix(address, "postgres") {
		return nil
	}
	_, err := parsePostgresURL(address)
	return err
}

// parsePostgresURL returns the settings for each host of a URL, in the order in which they are tried. Its errors do
// not contain the URL, which has a password.
func parsePostgresURL(address string) ([]*pgx.ConnConfig, error) {
	config, err := pgx.ParseConfig(withDefaults(address))
	if err != nil {
		return nil, urlError(err)
	}
	options, err := takeLibpqOptions(config.RuntimeParams)
	if err != nil {
		return nil, notUnderstood(err)
	}
	options.dialer.Timeout = config.ConnectTimeout
	config.DialFunc = options.dialer.DialContext
	hosts := splitHosts(config)
	if err := options.apply(hosts); err != nil {
		return nil, notUnderstood(err)
	}
	if strings.Contains(address, "target_session_attrs=prefer-standby") { // the driver must see all hosts to choose
		hosts = [][]*pgconn.FallbackConfig{slices.Concat(hosts...)}
	}
	var configs []*pgx.ConnConfig
	for _, ways := range hosts {
		config.Host = ways[0].Host
		config.Port = ways[0].Port
		config.TLSConfig = ways[0].TLSConfig
		config.Fallbacks = ways[1:]
		// Copy comes last, because the driver drops the client certificate if the TLSConfig of a copy is replaced.
		configs = append(configs, config.Copy())
	}
	return configs, nil
}

// withDefaults adds defaults to a PostgreSQL URL. Statements are not prepared, because poolers such as
// PgBouncer give each transaction another connection. The timeout leaves time for the next address of a host.
func withDefaults(address string) string {
	for _, of := range []struct{ name, value string }{{"default_query_exec_mode", "exec"}, {"connect_timeout", "3"}} {
		if strings.Contains(address, of.name+"=") {
			continue
		}
		join := "?"
		if strings.Contains(address, "?") {
			join = "&"
		}
		address += join + of.name + "=" + of.value
	}
	return address
}

// urlError returns an error of the driver without the URL.
func urlError(err error) error {
	cause := errors.Unwrap(err)
	if _, quotes := errors.AsType[*url.Error](cause); cause == nil || quotes {
		return &databaseError{"its URL is not understood", nil}
	}
	return notUnderstood(cause)
}

func notUnderstood(cause error) error {
	return &databaseError{"its URL is not understood: " + cause.Error(), nil}
}

// splitHosts returns the ways to each host: with TLS, without, or one after the other.
func splitHosts(config *pgx.ConnConfig) (hosts [][]*pgconn.FallbackConfig) {
	first := &pgconn.FallbackConfig{Host: config.Host, Port: config.Port, TLSConfig: config.TLSConfig}
	hosts = append(hosts, []*pgconn.FallbackConfig{first})
	for _, way := range config.Fallbacks {
		last := &hosts[len(hosts)-1]
		before := (*last)[0]
		otherWay := len(*last) == 1 && (way.TLSConfig == nil) != (before.TLSConfig == nil)
		if otherWay && way.Host == before.Host && way.Port == before.Port {
			*last = append(*last, way)
		} else {
			hosts = append(hosts, []*pgconn.FallbackConfig{way})
		}
	}
	return hosts
}

// libpqOptions are the parameters of PostgreSQL's own client library that the driver does not know. It would send
// them to the server as settings, which then rejects the connection.
type libpqOptions struct {
	dialer         net.Dialer
	minTLS, maxTLS uint16
	addresses      []string // one for each host
	shuffle        bool
}

// unsupportedParameters has what to do instead of each. Ignoring them could take a protection away.
var unsupportedParameters = map[string]string{
	"requiressl":          "write sslmode=require",
	"sslcrl":              "remove it, and name only the server's CA in sslrootcert",
	"sslcrldir":           "remove it, and name only the server's CA in sslrootcert",
	"requirepeer":         "remove it, and protect the socket's directory",
	"replication":         "remove it",
	"sslkeylogfile":       "remove it",
	"scram_client_key":    "use a password",
	"scram_server_key":    "use a password",
	"oauth_issuer":        "use a password or a client certificate",
	"oauth_client_id":     "use a password or a client certificate",
	"oauth_client_secret": "use a password or a client certificate",
	"oauth_scope":         "use a password or a client certificate",
}

// takeLibpqOptions removes the options from the settings for the server.
func takeLibpqOptions(settings map[string]string) (*libpqOptions, error) {
	o := &libpqOptions{dialer: net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: true}}}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if instead, ok := unsupportedParameters[name]; ok {
			return nil, fmt.Errorf("%s is not supported; %s", name, instead)
		}
		if name == "fallback_application_name" {
			settings["application_name"] = cmp.Or(settings["application_name"], settings[name])
		}
		taken, err := o.set(name, settings[name])
		if err != nil {
			return nil, fmt.Errorf("%s %w", name, err)
		}
		if taken {
			delete(settings, name)
		}
	}
	return o, nil
}

// set reports whether name is one of the options.
func (o *libpqOptions) set(name, value string) (taken bool, err error) {
	keepAlive := &o.dialer.KeepAliveConfig
	var number int
	switch name {
	case "keepalives":
		number, err = wholeNumber(value)
		if number == 0 {
			keepAlive.Enable = false
			o.dialer.KeepAlive = -1
		}
	case "keepalives_idle":
		number, err = wholeNumber(value)
		keepAlive.Idle = time.Duration(number) * time.Second
	case "keepalives_interval":
		number, err = wholeNumber(value)
		keepAlive.Interval = time.Duration(number) * time.Second
	case "keepalives_count":
		keepAlive.Count, err = wholeNumber(value)
	case "ssl_min_protocol_version":
		o.minTLS, err = tlsVersion(value)
	case "ssl_max_protocol_version":
		o.maxTLS, err = tlsVersion(value)
	case "hostaddr":
		o.addresses = strings.Split(value, ",")
	case "load_balance_hosts":
		o.shuffle = value == "random"
		err = oneOf(value, "disable", "random")
	case "gssencmode":
		err = oneOf(value, "disable", "prefer")
	case "client_encoding":
		return value == "auto", nil
	case "fallback_application_name", "tcp_user_timeout", "sslcompression", "gsslib", "gssdelegation":
		// Every call has a timeout of its own, servers do not compress, and there is no GSSAPI.
	default:
		return false, nil
	}
	return true, err
}

func wholeNumber(value string) (int, error) {
	number, err := strconv.ParseUint(value, 10, 31)
	if err != nil {
		return 0, errors.New("must be a whole number")
	}
	return int(number), nil
}

func oneOf(value string, allowed ...string) error {
	if !slices.Contains(allowed, value) {
		return errors.New("must be " + strings.Join(allowed, " or "))
	}
	return nil
}

func tlsVersion(value string) (uint16, error) {
	if i := slices.Index([]string{"tlsv1", "tlsv1.1", "tlsv1.2", "tlsv1.3"}, strings.ToLower(value)); i >= 0 {
		return tls.VersionTLS10 + uint16(i), nil // the protocol numbers them in a row
	}
	return 0, errors.New("must be TLSv1.2 or TLSv1.3")
}

// apply changes the ways to the hosts, and their order.
func (o *libpqOptions) apply(hosts [][]*pgconn.FallbackConfig) error {
	if o.addresses != nil && len(o.addresses) != len(hosts) {
		return errors.New("hostaddr must have one address for each host")
	}
	minTLS := max(o.minTLS, tls.VersionTLS12)
	if o.maxTLS != 0 && o.maxTLS < minTLS {
		return errors.New("ssl_max_protocol_version must be at least TLSv1.2, and at least ssl_min_protocol_version")
	}
	for i, ways := range hosts {
		for _, way := range ways {
			if way.TLSConfig != nil {
				way.TLSConfig.MinVersion = minTLS
				way.TLSConfig.MaxVersion = o.maxTLS
			}
			if o.addresses == nil || o.addresses[i] == "" {
				continue
			}
			if _, err := netip.ParseAddr(o.addresses[i]); err != nil {
				return errors.New("hostaddr must be an IP address")
			}
			if strings.HasPrefix(way.Host, "/") { // the driver has left out TLS for a socket
				return errors.New("hostaddr needs a host name; without one, write the address as the host")
			}
			way.Host = o.addresses[i] // the certificate is still checked against the name
		}
	}
	if o.shuffle {
		rand.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
	}
	return nil
}
