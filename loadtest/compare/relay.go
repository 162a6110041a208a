package main

import (
	"context"
	"errors"
	"net"
	"runtime"
	"sync"

	"sluice/proxy/wire/rawsock"
)

// relayCommand runs a program that copies bytes and knows nothing about HTTP. Its row shows what goroutines and system
// calls cost alone.
const relayCommand = "relay"

// runRelay connects each client of args[0] with the upstream args[1] until ctx is done.
func runRelay(ctx context.Context, args []string) error {
	if len(args) != 2 {
		return errors.New("relay: want an address and an upstream")
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", args[0])
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { l.Close() })()
	var passing sync.WaitGroup
	defer passing.Wait()
	for {
		client, err := l.Accept()
		if err != nil {
			return context.Cause(ctx)
		}
		upstream, err := new(net.Dialer).DialContext(ctx, "tcp", args[1])
		if err != nil {
			client.Close()
			continue
		}
		end := func() { client.Close(); upstream.Close() }
		context.AfterFunc(ctx, end)
		a, b := rawsock.Wrap(client), rawsock.Wrap(upstream)
		passing.Go(func() { defer end(); pass(a, b) })
		passing.Go(func() { defer end(); pass(b, a) })
	}
}

// pass copies from one connection to the other until either has ended.
func pass(from, to net.Conn) {
	buf := make([]byte, 64<<10)
	for {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		if _, err := to.Write(buf[:n]); err != nil {
			return
		}
		runtime.Gosched() // under load, the next bytes have then arrived
	}
}
