package node

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/task"
)

func TestAReaderOfALogWaitsBrieflyForItsNewestLines(t *testing.T) {
	dir := t.TempDir()
	text := fmt.Appendf(nil, `
node: {data_dir: %q}
logs: {access: {file: %q}}
routes: [{path: /*, auth: none, respond: {status: 200}}]
`, dir, filepath.Join(dir, "access.log"))
	doc, problems := conf.LoadText(filepath.Join(dir, "sluice.yaml"), text, nil)
	if doc == nil {
		t.Fatal(problems)
	}
	synctest.Test(t, func(t *testing.T) {
		l, err := openLogs(doc, "test", 1, slog.New(slog.DiscardHandler), nil)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if file := l.flushedFile("access"); file == "" || time.Since(began) != flushTime {
			t.Errorf("while nothing is written, the file is %q after %v", file, time.Since(began))
		}
		defer task.Start(l.Run).Stop(t.Context())
		synctest.Wait()
		for _, name := range []string{"access", "security"} {
			l.streams[name].Write([]byte("{}"))
			if got, err := os.ReadFile(l.flushedFile(name)); string(got) != "{}\n" {
				t.Errorf("the %s log has %q, %v", name, got, err)
			}
		}
	})
}
