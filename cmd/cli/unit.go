package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/pflag"

	"sluice/internal/must"
)

const unitName = "sluice.service"

// unit is how systemd starts the gateway, with the operator's drop-ins.
type unit struct {
	masked      bool
	command     []string
	user, group string
	moreGroups  []string
	directory   string
	variables   map[string]string
	files       []string // with further variables, which override those
	mayHaveMore bool     // the service may get variables or files that no other process sees
}

// packagedUnit is what systemctl show prints about the unit of the packages.
const packagedUnit = `ExecStart={ path=/usr/bin/sluice ; argv[]=/usr/bin/sluice serve --config ` + systemConfig + ` ; }
EnvironmentFiles=` + serviceEnvironment + ` (ignore_errors=yes)
User=sluice
Group=sluice
WorkingDirectory=/var/lib/sluice
StateDirectory=sluice
LogsDirectory=sluice
`

// providesMore matches the settings of a unit by which its process gets variables or files of its own.
var providesMore = regexp.MustCompile(
	`(?m)^\s*(\w*Credential\w*|Bind\w*Paths|Root(Directory|Image)|RuntimeDirectory|ExecStartPre)\s*=`)

// readUnit asks systemd about the unit. Where systemd does not run, as in a chroot, it returns that of the packages.
func readUnit(ctx context.Context) *unit {
	var errs error
	systemctl := func(args ...string) string {
		out, err := exec.CommandContext(ctx, "systemctl", args...).Output()
		errs = errors.Join(errs, err)
		return string(out)
	}
	u := parseUnit(systemctl("show", unitName), systemctl("show-environment"))
	if u.masked {
		return u
	}
	text := systemctl("cat", unitName)
	if errs != nil || u.command == nil {
		u = parseUnit(packagedUnit, "")
		u.mayHaveMore = true
		return u
	}
	u.mayHaveMore = providesMore.MatchString(text)
	return u
}

// assignment matches one variable in the property Environment, which has quotes around those with special characters.
var assignment = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\S+`)

// parseUnit reads the output of systemctl show, and that of systemctl show-environment.
func parseUnit(properties, managerVariables string) *unit {
	u := &unit{variables: parseEnvironment(managerVariables)}
	own := map[string]string{}
	for line := range strings.Lines(properties) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		if value == "" {
			continue
		}
		switch key {
		case "LoadState":
			u.masked = value == "masked"
		case "ExecStart":
			_, arguments, _ := strings.Cut(value, "argv[]=")
			arguments, _, _ = strings.Cut(arguments, " ; ")
			u.command = strings.Fields(arguments)
		case "User":
			u.user = value
		case "Group":
			u.group = value
		case "SupplementaryGroups":
			u.moreGroups = strings.Fields(value)
		case "WorkingDirectory":
			u.directory = strings.TrimLeft(value, "!-") // the mark of one that may be missing
		case "StateDirectory":
			u.variables["STATE_DIRECTORY"] = filepath.Join("/var/lib", value)
		case "LogsDirectory":
			u.variables["LOGS_DIRECTORY"] = filepath.Join("/var/log", value)
		case "EnvironmentFiles":
			file, _, _ := strings.Cut(value, " (ignore_errors=")
			u.files = append(u.files, file)
		case "Environment":
			for _, word := range assignment.FindAllString(value, -1) {
				pair, _ := environmentValue(word)
				name, text, _ := strings.Cut(pair, "=")
				own[name] = text
			}
		}
	}
	maps.Copy(u.variables, own)
	return u
}

// enter gives this process the variables, the user and the working directory of the service, for good. It returns the
// file that the service reads.
func (u *unit) enter() (config string, _ error) {
	account, err := user.Lookup(cmp.Or(u.user, "root"))
	if err != nil {
		return "", fmt.Errorf("find the user of %s: %w", unitName, err)
	}
	variables := map[string]string{"USER": account.Username, "LOGNAME": account.Username, "HOME": account.HomeDir}
	maps.Copy(variables, u.variables)
	for _, pattern := range u.files {
		files, _ := filepath.Glob(pattern) // systemd finds no file for a bad pattern either
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				return "", err
			}
			maps.Copy(variables, parseEnvironment(string(text)))
		}
	}
	replaceVariables(variables)
	if err := u.become(account); err != nil {
		return "", fmt.Errorf("become the user of %s: %w", unitName, err)
	}
	if os.Chdir(u.directory) != nil { // systemd creates it at the first start
		if err := os.Chdir("/"); err != nil {
			return "", err
		}
	}
	named, err := u.namedConfig()
	return FindConfigQuietly(named), err
}

// become changes the user and the groups of this process. Root could read files that the service cannot.
func (u *unit) become(account *user.User) error {
	ids, err := account.GroupIds()
	if err != nil {
		return err
	}
	primary := account.Gid
	if u.group != "" {
		group, err := user.LookupGroup(u.group)
		if err != nil {
			return err
		}
		primary = group.Gid
	}
	for _, name := range u.moreGroups {
		group, err := user.LookupGroup(name)
		if err != nil {
			return err
		}
		ids = append(ids, group.Gid)
	}
	var groups []int
	for _, id := range ids {
		groups = append(groups, must.Get(strconv.Atoi(id)))
	}
	if err := syscall.Setgroups(groups); err != nil {
		return err
	}
	if err := syscall.Setgid(must.Get(strconv.Atoi(primary))); err != nil {
		return err
	}
	return syscall.Setuid(must.Get(strconv.Atoi(account.Uid)))
}

// namedConfig returns the value of --config in the unit's command, or "" if it has none.
func (u *unit) namedConfig() (string, error) {
	if len(u.command) < 2 || u.command[1] != "serve" || filepath.Base(u.command[0]) != "sluice" {
		return "", fmt.Errorf("%s does not run sluice serve itself", unitName)
	}
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	named := flags.StringP("config", "c", "", "")
	if err := flags.Parse(strings.Fields(os.ExpandEnv(strings.Join(u.command[2:], " ")))); err != nil {
		return "", fmt.Errorf("read the command of %s: %w", unitName, err)
	}
	return *named, nil
}
