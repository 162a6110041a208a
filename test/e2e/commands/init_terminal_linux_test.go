package commands

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/must"
	"sluice/internal/testkit"
)

// terminal is a pseudo-terminal in which sluice init waits for a token.
type terminal struct {
	keyboard *os.File // it is also the screen
	device   *os.File // the side of the programs
	screen   *bufio.Reader
	before   *unix.Termios
	init     *exec.Cmd
}

func initInTerminal(t *testing.T) *terminal {
	keyboard := must.Get(os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0))
	t.Cleanup(func() { keyboard.Close() })
	must.Do(unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number := must.Get(unix.IoctlGetUint32(int(keyboard.Fd()), unix.TIOCGPTN))
	device := must.Get(os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0))
	t.Cleanup(func() { device.Close() })
	term := &terminal{keyboard: keyboard, device: device, screen: bufio.NewReader(keyboard)}
	term.before = term.settings()

	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	t.Cleanup(cancel)
	context.AfterFunc(ctx, func() { device.Close() }) // which ends a read of the screen
	term.init = exec.CommandContext(ctx, testkit.Sluice(t), "init", "--token", "-")
	term.init.Dir = t.TempDir()
	term.init.Stdin, term.init.Stdout, term.init.Stderr = device, device, device
	term.init.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	must.Do(term.init.Start())
	if prompt, err := term.screen.ReadString('\n'); !strings.Contains(prompt, "empty line") {
		t.Fatalf("the prompt is %q (%v)", prompt, err)
	}
	return term
}

func (term *terminal) settings() *unix.Termios {
	return must.Get(unix.IoctlGetTermios(int(term.device.Fd()), unix.TCGETS))
}

// finish waits for init, and returns what the screen shows. It fails the test unless a shell would find the terminal as
// it was, and without input.
func (term *terminal) finish(t *testing.T) string {
	t.Helper()
	if err := term.init.Wait(); !term.init.ProcessState.Exited() {
		t.Fatalf("init has not ended by itself: %v", err)
	}
	if after := term.settings(); *after != *term.before {
		t.Errorf("the terminal had the settings %+v, and has %+v", term.before, after)
	}
	raw := *term.before
	raw.Lflag &^= unix.ICANON // or an unfinished line would not count
	must.Do(unix.IoctlSetTermios(int(term.device.Fd()), unix.TCSETS, &raw))
	if left := must.Get(unix.IoctlGetInt(int(term.device.Fd()), unix.TIOCINQ)); left > 0 {
		t.Errorf("%d bytes are left for the shell", left)
	}
	term.device.Close()
	shown, _ := io.ReadAll(term.screen) // it ends with EIO
	return string(shown)
}

func TestATokenIsPastedIntoATerminalWithoutEcho(t *testing.T) {
	t.Parallel()
	provider := issuertest.New(t, issuer.Options{})
	short := issuertest.Token(t, provider, issuer.Claims{Tenant: "acme"})
	long := issuertest.Token(t, provider, issuer.Claims{Tenant: "acme", Permissions: []string{strings.Repeat("p", 6<<10)}})
	wrapped := func(token, lineEnd string) string {
		return regexp.MustCompile(`.{1,76}`).ReplaceAllString(token, "${0}"+lineEnd) + lineEnd
	}
	for name, keys := range map[string]string{
		"one line of 8 KB":        long + "\r\r",
		"many lines":              "Bearer " + wrapped(long, "\r"),
		"line ends of Windows":    wrapped(long, "\r\n"),
		"empty lines in a paste":  wrapped(short, "\r\r"),
		"Enter before the paste":  "\r\r" + short + "\n\n",
		"Ctrl-D instead of Enter": short + "\x04",
	} {
		t.Run(name, func(t *testing.T) {
			term := initInTerminal(t)
			must.Get(term.keyboard.WriteString(keys))
			shown := term.finish(t)
			if !term.init.ProcessState.Success() || !strings.HasPrefix(shown, "Wrote api.yaml") {
				t.Fatalf("%v, and the screen shows %.300q", term.init.ProcessState, shown)
			}
			file := must.Get(os.ReadFile(filepath.Join(term.init.Dir, "api.yaml")))
			if !strings.Contains(string(file), provider.URL()) {
				t.Errorf("the issuer is not in\n%s", file)
			}
		})
	}
}

func TestInitRestoresTheTerminalWhenItGetsNoToken(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, keys string
		signal     os.Signal
		want       string
	}{
		{"Ctrl-C", "eyJhbGci\x03", nil, "interrupted"},
		{"Ctrl-Z", "eyJhbGci\x1a", nil, "interrupted"},
		{"Ctrl-backslash", "eyJhbGci\x1c", nil, "interrupted"},
		{"kill", "", syscall.SIGTERM, "interrupted"},
		{"Ctrl-D", "\x04", nil, "no token"},
		{"a whole file", strings.Repeat("eyJhbGci", 40_000) + "\r\r", nil, "16 KiB"},
	} {
		t.Run(c.name, func(t *testing.T) {
			term := initInTerminal(t)
			must.Get(term.keyboard.WriteString(c.keys))
			if c.signal != nil {
				must.Do(term.init.Process.Signal(c.signal))
			}
			shown := term.finish(t)
			if term.init.ProcessState.ExitCode() != 1 || !strings.Contains(shown, c.want) || strings.Contains(shown, "eyJ") {
				t.Errorf("%v, and the screen shows %.300q", term.init.ProcessState, shown)
			}
			if files := must.Get(os.ReadDir(term.init.Dir)); len(files) > 0 {
				t.Errorf("init has written %v", files)
			}
		})
	}
}
