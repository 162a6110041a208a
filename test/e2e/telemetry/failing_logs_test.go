package telemetry

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
)

const unreadLogsConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
alerts: {rules: {logs_dropped: "> 0 for 0s"}}
logs: {outputs: {loki: {type: loki, url: "http://{{.Loki}}", streams: [access]}}}
routes: [{path: /*, respond: ok}]
`

// startWithPipe starts a gateway whose standard output (1) or standard error (2) is a pipe that nobody reads. The pipe
// is full from the start. Closing the result takes its reader away.
func startWithPipe(t *testing.T, descriptor string) (*testkit.Gateway, *os.File) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "pipe")
	must.Do(syscall.Mkfifo(path, 0o600))
	reader := must.Get(os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0))
	t.Cleanup(func() { reader.Close() })
	filler := must.Get(syscall.Open(path, syscall.O_WRONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0))
	defer syscall.Close(filler)
	for page, err := make([]byte, 4096), error(nil); err == nil; {
		_, err = syscall.Write(filler, page)
	}
	script := `exec "$@" ` + descriptor + `>"$0"`
	command := testkit.Command{Path: "sh", Args: []string{"-c", script, path, testkit.Sluice(t)}}
	return testkit.StartGatewayWith(t, command, unreadLogsConfig, map[string]any{"Loki": testkit.FreeAddr(t)}), reader
}

func TestALogThatNobodyReadsHoldsUpNeitherRequestsNorAStop(t *testing.T) {
	t.Parallel()
	for descriptor, warning := range map[string]string{"1": "the last lines of a log are lost", "2": ""} {
		t.Run(descriptor, func(t *testing.T) {
			t.Parallel()
			g, _ := startWithPipe(t, descriptor)
			g.Client(t).Get("/").Want(200)
			g.Signal(syscall.SIGTERM)
			if code := g.Wait(testkit.Timeout); code != 0 {
				t.Errorf("the exit code is %d, want 0", code)
			}
			g.WaitOutput(warning, testkit.Timeout)
		})
	}
}

func TestLinesForAReaderThatIsGoneAreCounted(t *testing.T) {
	t.Parallel()
	for descriptor, sink := range map[string]string{"1": "access", "2": "process"} {
		t.Run(sink, func(t *testing.T) {
			t.Parallel()
			g, reader := startWithPipe(t, descriptor)
			reader.Close()
			client := g.Client(t)
			testkit.Await(t, "lines are dropped, and the output counts as down", func() bool {
				client.Get("/").Want(200)
				isDown := gateways.Metric(t, g, `sluice_log_output_up{sink="access:loki"}`) == 0
				return isDown && gateways.Metric(t, g, `sluice_log_dropped_total{sink="`+sink+`"}`) > 0
			})
			if sink == "process" {
				return
			}
			g.WaitOutput("WARN.*access log cannot be written", testkit.Timeout)
			testkit.Await(t, "the alert", func() bool {
				client.Get("/").Want(200)
				return gateways.Fires(t, g, "logs_dropped")
			})
		})
	}
}
