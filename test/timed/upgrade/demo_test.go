package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

// TestDemoSurvivesUpgrades upgrades the gateway of the demo and ends the demo in two ways. No process may be left.
func TestDemoSurvivesUpgrades(t *testing.T) {
	for _, how := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		t.Run(how.String(), func(t *testing.T) {
			dir := t.TempDir()
			demo := testkit.Start(t, testkit.Command{Path: testkit.Sluice(t), Args: []string{"demo", "--nodes", "1", "--dir", dir, "--port-base", strconv.Itoa(testkit.FreePorts(t, 4))}})
			demo.WaitOutput("Ctrl-C stops everything", bound.Wait(30*time.Second))
			var file struct {
				Gateway string
				Tokens  map[string]string
				Nodes   []struct {
					PIDFile string `json:"pid_file"`
				}
			}
			text, err := os.ReadFile(filepath.Join(dir, "demo.json"))
			if err != nil {
				t.Fatal(err)
			}
			if err := json.Unmarshal(text, &file); err != nil {
				t.Fatal(err)
			}
			pid := func() int {
				text, err := os.ReadFile(file.Nodes[0].PIDFile)
				if err != nil {
					t.Fatal(err)
				}
				n, err := strconv.Atoi(strings.TrimSpace(string(text)))
				if err != nil {
					t.Fatal(err)
				}
				return n
			}
			client := testkit.NewClient(t, file.Gateway)
			client.HTTP.Transport.(*http.Transport).DisableKeepAlives = true
			client.Get("/api/x", testkit.Bearer(file.Tokens["standard"])).Want(200)
			pids := []int{pid()}
			for range 2 {
				if out, code := cli.Combined(t, "reload", "--upgrade", "-c", filepath.Join(dir, "sluice.yaml")); code != 0 {
					t.Fatalf("exit %d: %s", code, out)
				}
				pids = append(pids, pid())
			}
			r := client.Get("/api/x", testkit.Bearer(file.Tokens["standard"])).Want(200)
			if left := r.Header.Get("X-Ratelimit-Remaining"); left != "998" {
				t.Errorf("%s left of 1000 after two requests", left)
			}
			demo.Signal(how)
			if code := demo.Wait(bound.Wait(20 * time.Second)); how == syscall.SIGINT && code != 0 {
				t.Errorf("exit code %d", code)
			}
			testkit.Eventually(t, testkit.Timeout, func() error {
				for _, pid := range pids {
					if gateways.Running(pid) {
						return fmt.Errorf("process %d still runs", pid)
					}
				}
				return nil
			})
		})
	}
}
