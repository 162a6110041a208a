package telemetry

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

// signUpApp reports a validation error as FastAPI does, and in the ways in which services print one.
const signUpApp = `
import datetime, fastapi, pydantic

class User(pydantic.BaseModel):
    password: str = pydantic.Field(min_length=30)
    dob: datetime.date

app = fastapi.FastAPI()

@app.get("/health")
def health(): return {}

@app.post("/signup")
def signup(user: User): return {}

@app.post("/printed")
def printed(user: dict):
    try:
        User(**user)
    except pydantic.ValidationError as e:
        raise fastapi.HTTPException(422, {"a": str(e), "b": str(e.errors()), "c": e.json()})
`

const signUpConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
services:
  users: {upstreams: ["{{.Upstream}}"], openapi: {file: "{{.Document}}", validate: {{.Validate}}}}
routes:
  - {path: /*, service: users, auth: none}
`

// Neither FastAPI's 422 nor that of sluice brings a value into the log that is redacted in the request.
func TestACaptureHidesRejectedValues(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.WriteTemplate(t, filepath.Join(dir, "signup.py"), signUpApp, nil)
	service := testkit.StartASGI(t, dir, "signup:app")
	document := filepath.Join(dir, "openapi.json")
	testkit.WriteTemplate(t, document, string(service.Client(t).Get("/openapi.json").Want(200).Body), nil)
	const user = `{"password":"Tulip hat","dob":"March 1985"}`
	const form = "--XyZ\r\nContent-Disposition: form-data; name=\"password\"\r\n\r\nTulip hat\r\n--XyZ--\r\n"
	for _, validate := range []string{"report", "enforce"} {
		vars := map[string]any{"Upstream": service.URL, "Document": document, "Validate": validate}
		g := testkit.StartGateway(t, signUpConfig, vars)
		capture := []string{"logs", "capture", "create", "invalid", "--status", "4xx", "--for", "1h", "--reason", "sign-ups"}
		if _, stderr, code := cli.Run(t, append(capture, "-c", g.Config)...); code != 0 {
			t.Fatal(stderr)
		}
		client := g.Client(t)
		client.Post("/signup", testkit.Body("application/json", []byte(user))).Want(422)
		client.Post("/printed", testkit.Body("application/json", []byte(user))).Want(422)
		client.Post("/signup", testkit.Body("multipart/form-data; boundary=XyZ", []byte(form)))
		var log string
		testkit.Eventually(t, testkit.Timeout, func() error {
			log, _, _ = cli.Run(t, "logs", "payload", "-o", "json", "-c", g.Config)
			if strings.Count(log, "\n") != 3 {
				return fmt.Errorf("want three lines: %s", log)
			}
			return nil
		})
		if strings.Contains(log, "Tulip") || strings.Contains(log, "March") {
			t.Errorf("%s: the log has a value: %s", validate, log)
		}
		if !strings.Contains(log, "at least 30 characters") {
			t.Errorf("%s: the log lacks the reason: %s", validate, log)
		}
	}
}
