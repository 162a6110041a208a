// Command limits measures how exactly several nodes keep a limit: real sluice processes, and alternatives
// that get the same requests.
//
//	traffic ──┬─▶ rig: sluice × 3, Redis      ──▶ decisions ──┐
//	          ├─▶ rig: sluice × 3, no Redis   ──▶ decisions ──┼─▶ oracle ──▶ tables
//	          └─▶ alternatives                ──▶ decisions ──┘
//
// See loadtest/README.md for how to run it, and docs/internals/measurements.md for the results.
package main
