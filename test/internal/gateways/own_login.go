package gateways

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
)

// GuideBlocks returns the contents of the code blocks of a guide, from a heading on.
func GuideBlocks(t *testing.T, page, heading string) []string {
	t.Helper()
	text := must.Get(os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides", page)))
	_, section, found := strings.Cut(string(text), "# "+heading+"\n")
	if !found {
		t.Fatalf("%s has no heading %q", page, heading)
	}
	var blocks []string
	for _, m := range regexp.MustCompile("(?sm)^```\\w+\n(.*?)^```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, m[1])
	}
	return blocks
}

// ownLoginApp is examples/own-login with what a real service adds: a front end, the other steps of a login, and
// handlers that rely on the gateway. Each of those responds with the word "handler".
const ownLoginApp = `
import os
os.environ["SESSION_SECRET"] = "x" * 32
from fastapi import Response
from fastapi.staticfiles import StaticFiles
from main import app

app.mount("/assets", StaticFiles(directory="assets"))
app.get("/")(lambda: "page")
for path in ["/health", "/api/v1/private", "/assets-report"]:
    app.get(path)(lambda: "handler")
for path in ["/", "/api/v1/password-recovery/{email}", "/api/v1/reset-password/", "/api/v1/users/signup",
             "/webhooks/stripe"]:
    app.post(path)(lambda: "handler")

@app.middleware("http")
async def expired(request, call_next):
    words = request.headers.get("Authorization", "").split("-")
    return Response(status_code=int(words[1])) if words[0] == "Bearer expired" else await call_next(request)
`

// StartOwnLoginService starts a FastAPI service that signs its own tokens. It also serves / and /assets/app.js.
func StartOwnLoginService(t *testing.T) *testkit.Service {
	t.Helper()
	dir := t.TempDir()
	example := must.Get(os.ReadFile(filepath.Join(testkit.Root(t), "examples/own-login/main.py")))
	must.Do(os.Mkdir(filepath.Join(dir, "assets"), 0o700))
	for name, text := range map[string]string{"main.py": string(example), "app.py": ownLoginApp, "assets/app.js": "//"} {
		must.Do(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return testkit.StartASGI(t, dir, "app:app")
}

// LogInAs returns the token that the service of [StartOwnLoginService] gives to ada or bob.
func LogInAs(c *testkit.Client, user string) testkit.Option {
	var got struct {
		Token string `json:"access_token"`
	}
	form := testkit.Body("application/x-www-form-urlencoded", []byte("username="+user+"&password=secret"))
	c.Post("/api/v1/login/access-token", form).Want(http.StatusOK).JSON(&got)
	return testkit.Bearer(got.Token)
}

// ExpiredToken returns a user's token that the service of [StartOwnLoginService] rejects with the status.
func ExpiredToken(user, status int) testkit.Option {
	return testkit.Bearer(fmt.Sprintf("expired-%d-%d", status, user))
}
