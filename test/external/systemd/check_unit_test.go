package systemd

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
)

// A package's upgrade checks the file that the unit names, with the variables that systemd would give the gateway.
func TestTheCheckOfAPackageFollowsTheDropInsOfTheUnit(t *testing.T) {
	u := startUnit(t, testkit.Sluice(t), gateways.PatientConfig)
	dir := u.gateway.Dir
	write := func(name, text string) { must.Do(os.WriteFile(dir+"/"+name, []byte(text), 0o700)) }
	write("systemctl", "#!/bin/sh\nexec "+must.Get(exec.LookPath("systemctl"))+` --user "$@"`)
	write("other.yaml", `
listeners: [{address: "127.0.0.1:${PORT}"}]
routes: [{path: /*, allow: '${RULE}', respond: ok}]`)
	write("variables", "PORT=8080\n")
	must.Do(os.Mkdir(dir+"/sluice.service.d", 0o700))
	const rule = `Environment=PORT=overridden "RULE=tenant == \"a b\""` + "\n"
	file := "EnvironmentFile=-" + dir + "/variables\n"
	for _, c := range []struct {
		settings, says string
		code           int
	}{
		{rule + file, "", 0},
		{rule, "listeners[0].address", 1},
		{file, "RULE is not set", 1},
		{file + "RuntimeDirectory=secrets\n", "not checked", 0},
	} {
		write("sluice.service.d/own.conf",
			"[Service]\nExecStart=\nExecStart="+u.binary+" serve -c "+dir+"/other.yaml\n"+c.settings)
		reload := exec.Command(dir+"/systemctl", "daemon-reload")
		reload.Env = u.env
		must.Do(reload.Run())
		check := exec.Command(u.binary, "check-unit")
		check.Env = append([]string{"PATH=" + dir, "RULE=true"}, u.env...)
		out, _ := check.CombinedOutput()
		saysIt := strings.Contains(string(out), c.says) && (c.says != "" || len(out) == 0)
		if code := check.ProcessState.ExitCode(); code != c.code || !saysIt {
			t.Errorf("with %s: exit %d, %s\nwant %d and %q", c.settings, code, out, c.code, c.says)
		}
	}
}
