package cluster

import (
	"net"
	"net/netip"
)

func readDatagram(c *net.UDPConn, buf []byte) (int, netip.AddrPort, error) {
	return c.ReadFromUDPAddrPort(buf)
}

func writeDatagram(c *net.UDPConn, b []byte, to netip.AddrPort) error {
	_, err := c.WriteToUDPAddrPort(b, to)
	return err
}
