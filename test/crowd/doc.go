// Package crowd floods the built binary with generated mixes of slow uploads, slow readers, streams and tunnels, and
// checks from outside that it stays within its memory, serves a quiet tenant meanwhile, and gives the memory back.
//
// make crowd runs it at full size. The tests have the build tag integration, and read /proc.
package crowd
