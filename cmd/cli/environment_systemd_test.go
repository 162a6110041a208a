package cli

import (
	"bytes"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit/long"
)

// systemdReader gives each text of a JSON list to the two functions with which systemd reads an EnvironmentFile.
const systemdReader = `
import ctypes, glob, itertools, json, os, sys
name = "systemd/libsystemd-shared-*.so"
libraries = glob.glob("/usr/lib*/" + name) + glob.glob("/usr/lib/*/" + name)
systemd = ctypes.CDLL(libraries[0])
def read(text):
    file = os.memfd_create("environment")
    os.write(file, text.encode())
    pairs = ctypes.POINTER(ctypes.c_char_p)()
    assert systemd.load_env_file(None, b"/proc/self/fd/%d" % file, ctypes.byref(pairs)) >= 0, text
    os.close(file)
    if not pairs:
        return {}
    systemd.strv_env_clean_with_callback(pairs, None, None)
    return dict(pair.decode().split("=", 1) for pair in itertools.takewhile(bool, pairs))
json.dump([read(text) for text in json.load(sys.stdin)], sys.stdout)
`

var environmentPieces = []string{
	"\nA=", "\nB_1=", "\n c = ", "A", "1", "é", "export ", "=", `"`, `"`, "'", `\`, `\`,
	"\n", "\r", "\r\n", " ", " ", "\t",
	"#", ";", "$", "`", "\v", "\u00a0",
}

func TestRandomEnvironmentFilesAreReadAsSystemdReadsThem(t *testing.T) {
	long.Needs(t, "python3")
	long.Needs(t, "systemd-analyze") // its package has the library
	// Versions of systemd differ in whether a backslash continues a comment.
	disputed := regexp.MustCompile(`[#;][^\r\n]*\\[\r\n]`)
	for seed := range long.Seeds(t, long.Plan{Count: 1}) {
		random := rand.New(rand.NewPCG(seed, 0))
		var texts []string
		for len(texts) < 20_000 {
			var text strings.Builder
			for range random.IntN(20) {
				text.WriteString(environmentPieces[random.IntN(len(environmentPieces))])
			}
			if !disputed.MatchString(text.String()) {
				texts = append(texts, text.String())
			}
		}
		judge := exec.CommandContext(t.Context(), "python3", "-c", systemdReader)
		judge.Stdin = bytes.NewReader(must.JSON(texts))
		judge.Stderr = t.Output()
		var want []map[string]string
		must.Do(json.Unmarshal(must.Get(judge.Output()), &want))
		for i, text := range texts {
			if got := parseEnvironment(text); !maps.Equal(got, want[i]) {
				t.Fatalf("seed %d: %q gives %q, and systemd reads %q", seed, text, got, want[i])
			}
		}
	}
}
