// Package rawsock reads and writes connected sockets with few instructions. It calls recv(2) and send(2),
// which avoid the file system layer of read(2) and write(2). It does not inform Go's scheduler, because
// these calls never block (MSG_DONTWAIT). It relies on Linux, and on no internals of Go. On macOS
// it makes ordinary calls.
//
// Under load, a [Sender] makes the writes of several goroutines together.
//
// Measured on loopback at saturation: the whole gateway needs 0.95 of the CPU per request that it needs
// with syscall.Read and Write.
//
// A caller gets the descriptor from syscall.RawConn, so that it cannot be closed and reused for another
// socket during the call.
package rawsock
