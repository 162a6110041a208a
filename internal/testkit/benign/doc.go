// Package benign has harmless requests, as real products send them. Tests measure with them how many of such requests
// a firewall rejects.
//
//	requests, err := benign.Load()
//	for _, r := range requests { … r.Group, r.Name, r.HTTP() … }
//
// The folder data has a file for each group of requests. A file has shapes, which are templates of requests:
// words between « and » stand for values that are generated from a seed. README.md describes format and sources.
//
// # Invariants
//
//  1. The same data give the same requests, in the same order, on every machine.
//  2. About a fifth of the shapes of each group, and of the texts, is a hold-out set, marked Unseen. No other request
//     uses these shapes and texts, so they can evaluate rules that were tuned on the rest.
package benign
