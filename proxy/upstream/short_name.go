package upstream

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync"

	"golang.org/x/net/dns/dnsmessage"
)

// A short name, such as shop.dev, may be a service in a domain of the search list, and also a stranger's host on the
// internet. Go's resolver passes over a domain that fails, and then asks for the bare name. Its StrictErrors would also
// give up the later domains, and ignores REFUSED. So this file watches the queries, and holds back only that last one.

var (
	errBareName = errors.New("a domain of the search list fails, so the short name is not looked up without one; " +
		"if the name is fully qualified, end it with a dot")
	errSearchEnded = errors.New("the caller that began the search has left")
)

// isNewShortName reports whether e's name has one or two labels, and no lookup has found it yet.
func (e *Endpoint) isNewShortName() bool {
	isShort := e.name != "" && strings.Count(e.name, ".") < 2 && !strings.HasSuffix(e.name, ".")
	return isShort && !e.wasFound.Load()
}

// shortNameResolver needs a context from withSearch. Concurrent lookups of a name share one search.
var shortNameResolver = &net.Resolver{Dial: dialForSearch}

// resolveShortName is [Options.Resolve] for a new short name.
func resolveShortName(ctx context.Context, network, host string) ([]netip.Addr, error) {
	return shortNameResolver.LookupNetIP(withSearch(ctx, host), network, host)
}

// dialShortName is [Options.Dial] for a new short name.
func dialShortName(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address) // it comes from JoinHostPort
	dialer := net.Dialer{Resolver: shortNameResolver}
	return dialer.DialContext(withSearch(ctx, host), network, address)
}

// domainSearch is one pass of the resolver through its search list.
type domainSearch struct {
	bareName string // with a trailing dot

	mu         sync.Mutex // guards unanswered
	unanswered map[dnsmessage.Question]bool
}

type searchKey struct{}

func withSearch(ctx context.Context, host string) context.Context {
	s := &domainSearch{bareName: host + ".", unanswered: make(map[dnsmessage.Question]bool)}
	return context.WithValue(ctx, searchKey{}, s)
}

// ask notes a question that is about to be sent. It rejects one for the bare name while an earlier one has no answer.
func (s *domainSearch) ask(q dnsmessage.Question) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !strings.EqualFold(q.Name.String(), s.bareName) {
		s.unanswered[q] = true
		return nil
	}
	if len(s.unanswered) > 0 {
		return errBareName
	}
	return nil
}

func (s *domainSearch) answered(q dnsmessage.Question) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unanswered, q)
}

// dialForSearch connects to a name server as the default resolver does, for one query of the search in ctx.
func dialForSearch(ctx context.Context, network, address string) (net.Conn, error) {
	s, ok := ctx.Value(searchKey{}).(*domainSearch)
	if !ok { // a shared lookup loses the values of its first context when that ends
		return nil, errSearchEnded
	}
	dial := net.DefaultResolver.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, network, address)
	if err != nil {
		conn, _ = net.Pipe() // Write reports the error, because only it learns which question has no answer
	}
	packets, isUDP := conn.(packetMethods)
	if !isUDP {
		return &queryConn{Conn: conn, search: s, prefixBytes: 2, dialErr: err}, nil
	}
	return packetQueryConn{&queryConn{Conn: conn, search: s}, packets}, nil
}

// packetQueryConn is a [net.PacketConn], by which the resolver recognises UDP.
type packetQueryConn struct {
	*queryConn
	packetMethods
}

type packetMethods interface {
	ReadFrom(b []byte) (int, net.Addr, error)
	WriteTo(b []byte, to net.Addr) (int, error)
}

// queryConn carries one query, and tells its search whether the name server has answered it.
type queryConn struct {
	net.Conn
	search      *domainSearch
	prefixBytes int   // over TCP, the length of a message comes before it (RFC 1035 §4.2.2)
	dialErr     error // the name server cannot be reached

	id       uint16
	question dnsmessage.Question
	received []byte
}

// Write sends the query, which the resolver writes in one piece.
func (c *queryConn) Write(b []byte) (int, error) {
	header, question, err := c.parse(b)
	if err != nil {
		return 0, err
	}
	if err := c.search.ask(question); err != nil {
		return 0, err
	}
	if c.dialErr != nil {
		return 0, c.dialErr
	}
	c.id = header.ID
	c.question = question
	return c.Conn.Write(b)
}

func (c *queryConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.prefixBytes == 0 {
		c.received = c.received[:0] // each datagram is a whole message
	}
	c.received = append(c.received, b[:n]...)
	if c.hasAnswer() {
		c.search.answered(c.question)
	}
	return n, err
}

// hasAnswer reports whether the name server has said that the name exists, or that it does not.
func (c *queryConn) hasAnswer() bool {
	header, _, err := c.parse(c.received)
	isDefinite := header.RCode == dnsmessage.RCodeSuccess || header.RCode == dnsmessage.RCodeNameError
	isCutOff := header.Truncated && c.prefixBytes == 0 // the resolver asks again over TCP
	return err == nil && header.ID == c.id && isDefinite && !isCutOff
}

func (c *queryConn) parse(message []byte) (dnsmessage.Header, dnsmessage.Question, error) {
	var p dnsmessage.Parser
	header, err := p.Start(message[min(c.prefixBytes, len(message)):])
	if err != nil {
		return header, dnsmessage.Question{}, err
	}
	question, err := p.Question()
	return header, question, err
}
