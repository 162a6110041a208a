package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/internal/textfile"
	"sluice/internal/wait"
	"sluice/node/admin"
	adminapi "sluice/node/admin/api"
)

// loginTime is how long sluice auth login waits for the operator.
const loginTime = 15 * time.Minute

func newAuth() *cobra.Command {
	cmd := Group(newCommand("auth", "Sign in to a gateway, for all further commands"))
	cmd.SuggestFor = []string{"signin"}
	cmd.AddCommand(newLogin(), newLogout(), newWhoAmI())
	return cmd
}

func newLogin() *cobra.Command {
	cmd := newCommand("login [URL]", "Sign in to a gateway in the browser, for all further commands")
	cmd.SuggestFor = []string{"signin"}
	cmd.Long = `login shows a code and opens the admin UI at URL. Sign in there with your identity provider, and
enter the code. The browser may be on another machine. Further commands then have your role, and
the audit log has your name. The session ends after admin.session.max_age, or with sluice auth logout.

Without URL it signs in to the gateway that other commands would call. The token is kept in
sluice/logins.json of your configuration folder, such as ~/.config.`
	cmd.Example = `  sluice auth login https://sluice.example.com
  sluice auth login https://sluice.example.com --with-token < token.txt`
	cmd.Args = argsFrom(0, 1, "at most one URL")
	a := newAPI(cmd)
	withToken := cmd.Flags().Bool("with-token", false, "use no browser, and keep the token on standard input")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if a.token != "" {
			return Usagef("login takes a token on standard input, with --with-token")
		}
		if len(args) == 1 && a.admin != "" {
			return Usagef("give either URL or --admin")
		}
		if len(args) == 1 {
			a.admin = args[0]
		}
		login, err := a.connectAnonymously()
		if err != nil {
			return err
		}
		if *withToken {
			login.Token, err = tokenOnInput(cmd.InOrStdin())
		} else {
			login.Token, err = a.tokenByBrowser(cmd.Context(), cmd.ErrOrStderr())
		}
		if err != nil {
			return err
		}
		return a.keepLogin(cmd, login)
	}
	return cmd
}

// connectAnonymously finds the gateway and no token. It returns what an earlier sign-in there has left, with the CA
// that is in use.
func (t *Target) connectAnonymously() (savedLogin, error) {
	saved, err := readLogins()
	if err != nil {
		return savedLogin{}, err
	}
	if t.namedAddress() == "" && saved.Latest == "" && !exists(FindConfigQuietly(t.Config)) {
		return savedLogin{}, Usagef("which gateway? Run sluice auth login URL, with the address of its admin UI")
	}
	if err := t.findAddress(saved.Latest); err != nil {
		return savedLogin{}, err
	}
	login := saved.Gateways[t.base]
	if ca := t.caFile(login); ca != "" {
		login.CA, err = filepath.Abs(ca)
		if err != nil {
			return savedLogin{}, err
		}
	}
	t.http, err = clientTrusting(login.CA)
	return login, err
}

func tokenOnInput(stdin io.Reader) (string, error) {
	text, err := textfile.ReadFrom(stdin, 64<<10)
	if err != nil {
		return "", fmt.Errorf("read the token: %w", err)
	}
	token := strings.TrimSpace(string(text))
	if token == "" || strings.ContainsFunc(token, unicode.IsControl) {
		return "", errors.New("standard input must have the operator's token and nothing else")
	}
	return token, nil
}

// tokenByBrowser shows a code, and waits until an operator has entered it in the admin UI.
func (t *Target) tokenByBrowser(ctx context.Context, notes io.Writer) (string, error) {
	secret := rand.Text()
	var got struct{ Token string }
	poll := func() error {
		return t.Call(ctx, http.MethodPost, "/api/v1/session:token", members{"secret": secret}, &got)
	}
	err := poll()
	if statusOf(err) == http.StatusNotFound {
		return "", fmt.Errorf("%s is no admin listener", t.base)
	}
	if err != nil {
		return "", err
	}
	page := t.base + admin.TerminalPath
	fmt.Fprintf(notes, "Your one-time code: %s\nEnter it at %s\n", admin.TerminalCode(secret), page)
	if err := openBrowser(page); err != nil {
		fmt.Fprintf(notes, "The browser did not open (%s); open the address yourself.\n", inPlainWords(err))
	}
	for end := time.Now().Add(loginTime); got.Token == ""; {
		if time.Now().After(end) {
			return "", cmp.Or(err, fmt.Errorf("nobody has entered the code within %s", shortDuration(loginTime)))
		}
		if err := wait.Sleep(ctx, time.Second); err != nil {
			return "", err
		}
		err = poll() // a node may be restarting
	}
	return got.Token, nil
}

// openBrowser opens a page with $BROWSER, or at a desktop's terminal with its browser. Elsewhere it does nothing.
func openBrowser(page string) error {
	program := strings.Fields(os.Getenv("BROWSER"))
	_, _, interactive := terminalSize(os.Stderr)
	switch {
	case len(program) > 0:
	case interactive && runtime.GOOS == "darwin":
		program = []string{"open"}
	case interactive && os.Getenv("DISPLAY")+os.Getenv("WAYLAND_DISPLAY") != "":
		program = []string{"xdg-open"}
	default:
		return nil
	}
	browser := exec.Command(program[0], append(program[1:], page)...) // the user's own choice
	if err := browser.Start(); err != nil {
		return err
	}
	return browser.Process.Release() // it may outlive this command
}

// keepLogin checks a token, saves it, and says whose it is.
func (a api) keepLogin(cmd *cobra.Command, login savedLogin) error {
	a.secret = conf.Secret(login.Token)
	who, err := a.whoAmI(cmd.Context())
	if err != nil {
		return err
	}
	err = changeLogins(func(l *logins) {
		l.Latest = a.base
		l.Gateways[a.base] = login
	})
	if err != nil {
		return fmt.Errorf("save the token: %w", err)
	}
	if who.Method == adminapi.MethodToken {
		cmd.PrintErrln("The audit log will say bootstrap. For your name, sign in with the provider of admin.oidc.")
	}
	if given, _ := a.givenToken(); given != "" { // other commands report an error in it
		cmd.PrintErrln("The token in the environment has priority; unset SLUICE_ADMIN_TOKEN and its _FILE.")
	}
	return oneOf(a, printIdentity).print(cmd, who)
}

func newLogout() *cobra.Command {
	cmd := newCommand("logout", "End the session of sluice auth login, and forget its token")
	a := newAPI(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		saved, err := readLogins()
		if err != nil {
			return err
		}
		if len(saved.Gateways) == 0 {
			return errors.New("you are not signed in")
		}
		if a.namedAddress() == "" && a.Config == "" {
			a.admin = saved.Latest
		}
		login, err := a.connectAnonymously()
		if err != nil {
			return err
		}
		if login.Token == "" {
			return fmt.Errorf("you are not signed in at %s", a.base)
		}
		a.secret = conf.Secret(login.Token)
		notEnded := a.Call(cmd.Context(), http.MethodDelete, "/api/v1/session", nil, nil)
		err = changeLogins(func(l *logins) {
			delete(l.Gateways, a.base)
			if l.Latest == a.base { // no other gateway takes its place unasked
				l.Latest = ""
			}
		})
		if err != nil {
			return fmt.Errorf("forget the token: %w", err)
		}
		if notEnded != nil {
			return fmt.Errorf("the token is forgotten, but its session lasts until it expires: %w", notEnded)
		}
		fmt.Fprintln(a.out.Text(cmd), "signed out of", a.base)
		return a.out.Result(cmd, members{"gateway": a.base})
	}
	return cmd
}

func newWhoAmI() *cobra.Command {
	cmd := newCommand("whoami", "Show which gateway commands call, and as whom")
	a := oneOf(newAPI(cmd), printIdentity)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		who, err := a.whoAmI(cmd.Context())
		if err != nil {
			return err
		}
		return a.print(cmd, who)
	}
	return cmd
}

// identity is an operator at a gateway.
type identity struct {
	Gateway string    `json:"gateway"`
	Name    string    `json:"name"` // in the audit log
	Display string    `json:"display_name"`
	Role    string    `json:"role"`
	Method  string    `json:"method"`
	Until   time.Time `json:"until,omitzero"`
}

func (t *Target) whoAmI(ctx context.Context) (identity, error) {
	var session struct {
		Operator identity
		Until    time.Time
	}
	if err := t.get(ctx, "/api/v1/session", &session); err != nil {
		return identity{}, err
	}
	who := session.Operator
	if who.Role == "" {
		return identity{}, fmt.Errorf("the token has none of the roles viewer, operator and admin at %s", t.base)
	}
	who.Gateway = t.base
	who.Until = session.Until
	return who, nil
}

func printIdentity(w io.Writer, who *identity) {
	name := who.Name
	if who.Display != who.Name {
		name += " (" + who.Display + ")"
	}
	printField(w, "gateway", who.Gateway)
	printField(w, "signed in as", name)
	printField(w, "role", who.Role)
	printTime(w, "ends", who.Until)
}
