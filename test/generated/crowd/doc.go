// Package crowd floods the built binary with generated mixes of quick requests, slow uploads, slow readers, streams and
// tunnels. It asks from outside whether the node survives, and whom it has rejected without need:
//
//  1. The process stays within its container, also with the other process of an upgrade.
//  2. The short requests of a quiet tenant all succeed, as long as file descriptors remain. They may lack memory only
//     while hundreds of other tenants have filled the node beyond its memory limit.
//  3. A mix that release 0.4.0, which had no such protection, serves within 80 % of the memory limit is served, too.
//  4. Soon after the crowd has left, nothing is rejected, and the memory is returned.
//
// make long SUITE=crowd runs it at full size. The tests read /proc.
package crowd
