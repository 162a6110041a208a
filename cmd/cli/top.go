package cli

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"sluice/node/admin/liveapi"
)

// topView has the data for one update of sluice top.
type topView struct {
	liveapi.LiveTraffic
	Bans     []topBan   `json:"bans"`
	Alerts   []topAlert `json:"alerts"`
	MoreBans bool       `json:"more_bans,omitempty"` // Bans is only the first page

	Degraded []trouble `json:"degraded"` // problems of the nodes

	rates     []float64 // rate of all requests in each step up to now, for the curve
	curveTime time.Duration
	names     map[string]string // of the tenants, by id
}

// topBan and topAlert are the parts of these resources that top shows.
type topBan struct {
	Target string    `json:"target"`
	Reason string    `json:"reason"`
	Until  time.Time `json:"until"`
}

type topAlert struct {
	Rule    string    `json:"rule"`
	State   string    `json:"state"`
	Since   time.Time `json:"since"`
	Summary string    `json:"summary"`
}

type topOptions struct {
	window, every time.Duration
	once, node    bool
	healthChecks  bool // they count, as scripts expect
	names         bool // of tenants are shown
}

func newTop() *cobra.Command {
	o := topOptions{window: 10 * time.Second, every: 2 * time.Second}
	cmd := newCommand("top", "Watch rate, errors, latency, limits and bans, of the cluster or a node")
	cmd.Long = `top shows the traffic of the last seconds, with the busiest routes and tenants first, problems of
the nodes, current bans and alerts. On a terminal it updates until q or Ctrl-C: w changes the window,
s the order, and the space bar pauses the display. Otherwise, and with --once, it prints once.`
	cmd.Example = "  sluice top --window 1m\n  sluice top --once -o json"
	target := AddTarget(cmd)
	out := AddOutput(cmd)
	flags := cmd.Flags()
	flags.DurationVar(&o.window, "window", o.window, "time span of the numbers, 1s to 24h")
	flags.DurationVar(&o.every, "every", o.every, "how often to update")
	flags.BoolVar(&o.once, "once", false, "print once and exit")
	flags.BoolVar(&o.node, "node", false, "only this node, not the cluster")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if o.window < time.Second || o.window > 24*time.Hour || o.every < 100*time.Millisecond {
			return Usagef("--window must be from 1s to 24h, and --every at least 100ms")
		}
		o.healthChecks = out.format != "table"
		o.names = showsNames(cmd)
		v, err := fetchTop(cmd.Context(), target, &o)
		if err != nil {
			return err
		}
		w := cmd.OutOrStdout()
		if _, _, terminal := terminalSize(w); terminal && !o.once && out.format == "table" {
			return watchTop(cmd.Context(), w, target, &o, v)
		}
		return out.print(w, v, func(w io.Writer) {
			s := topScreen{width: 160, rows: 20}
			fmt.Fprintln(w, strings.Join(s.lines(v), "\n"))
		})
	}
	return cmd
}

// topResult is the result of one update.
type topResult struct {
	view *topView
	err  error
}

// watchTop shows v and the following updates on the terminal's alternate screen. When the gateway does not
// answer, for example while it starts, it tries again.
func watchTop(ctx context.Context, w io.Writer, target *Target, o *topOptions, v *topView) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	keys, restore := readKeys()
	defer restore()
	resized := make(chan os.Signal, 1)
	signal.Notify(resized, unix.SIGWINCH)
	defer signal.Stop(resized)
	fmt.Fprint(w, "\x1b[?1049h\x1b[?25l")       // alternate screen, no cursor
	defer fmt.Fprint(w, "\x1b[?25h\x1b[?1049l") // and back

	s := topScreen{colour: os.Getenv("NO_COLOR") == "", keys: keys != nil}
	results := make(chan topResult, 1)
	fetching := false
	refresh := func() {
		if fetching || s.paused {
			return
		}
		fetching = true
		options := *o
		go func() { // ends with ctx
			v, err := fetchTop(ctx, target, &options)
			results <- topResult{v, err}
		}()
	}
	tick := time.NewTicker(o.every)
	defer tick.Stop()
	for {
		height, width, _ := terminalSize(w)
		fmt.Fprint(w, "\x1b[H"+s.draw(v, height, width)+"\x1b[J")
		select {
		case <-ctx.Done():
			return nil
		case <-resized:
		case <-tick.C:
			refresh()
		case result := <-results:
			fetching = false
			s.err = result.err
			if result.err == nil {
				v = result.view
			}
		case k := <-keys:
			switch k {
			case 'q', 'Q':
				return nil
			case ' ', 'p':
				s.paused = !s.paused
			case 's':
				s.order = (s.order + 1) % len(topOrders)
			case 'w':
				o.window = nextWindow(o.window)
				refresh()
			}
		}
	}
}

// topWindows are those that the key w offers.
var topWindows = []time.Duration{10 * time.Second, time.Minute, 10 * time.Minute, time.Hour, 24 * time.Hour}

// nextWindow returns the next longer window, or the shortest.
func nextWindow(d time.Duration) time.Duration {
	i := slices.IndexFunc(topWindows, func(next time.Duration) bool { return next > d })
	return topWindows[max(i, 0)]
}

// readKeys returns a channel with the keys that are pressed, without waiting for the end of a line. It
// returns nil when standard input is not a terminal. Ctrl-C still sends a signal.
func readKeys() (keys <-chan byte, restore func()) {
	fd := int(os.Stdin.Fd())
	was, err := unix.IoctlGetTermios(fd, getTerminal)
	if err != nil {
		return nil, func() {}
	}
	now := *was
	now.Lflag &^= unix.ICANON | unix.ECHO
	now.Cc[unix.VMIN] = 1
	now.Cc[unix.VTIME] = 0
	if unix.IoctlSetTermios(fd, setTerminal, &now) != nil {
		return nil, func() {}
	}
	pressed := make(chan byte)
	go func() { // ends with the process, because a read of a terminal cannot be cancelled
		b := make([]byte, 1)
		for {
			if _, err := os.Stdin.Read(b); err != nil {
				return
			}
			pressed <- b[0]
		}
	}()
	return pressed, func() { _ = unix.IoctlSetTermios(fd, setTerminal, was) } // an error cannot be handled any more
}

// terminalSize returns the size of the terminal w. ok is false when w is not a terminal.
func terminalSize(w io.Writer) (height, width int, ok bool) {
	f, isFile := w.(*os.File)
	if !isFile {
		return 0, 0, false
	}
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil || size.Row == 0 || size.Col == 0 {
		return 0, 0, false
	}
	return int(size.Row), int(size.Col), true
}

// fetchTop requests all data of the view.
func fetchTop(ctx context.Context, target *Target, o *topOptions) (*topView, error) {
	scope := "cluster"
	if o.node {
		scope = "node"
	}
	v := &topView{Bans: []topBan{}, Alerts: []topAlert{}, curveTime: curveTime(o.window)}
	q := url.Values{"window": {o.window.String()}, "scope": {scope}, "top": {"100"}}
	if !o.healthChecks {
		q.Set("health_checks", "false")
	}
	err := target.get(ctx, "/api/v1/live?"+q.Encode(), v)
	if err != nil {
		return nil, err
	}
	if o.names {
		var tenants []string
		for _, t := range v.Tenants {
			tenants = append(tenants, t.Name)
		}
		v.names = target.tenantNames(ctx, tenants...)
	}
	var past liveapi.TrafficHistory
	q.Set("window", v.curveTime.String())
	q.Del("top")
	if err := target.get(ctx, "/api/v1/live/history?"+q.Encode(), &past); err != nil {
		return nil, err
	}
	if step := time.Duration(past.Seconds * float64(time.Second)); step > 0 {
		v.rates = make([]float64, v.curveTime/step)
		last := v.Time.Truncate(step) // this step is not over yet
		for _, s := range past.Steps {
			if i := len(v.rates) - int(last.Sub(s.Time)/step); i >= 0 && i < len(v.rates) {
				v.rates[i] = s.Rate
			}
		}
	}
	bans := struct {
		Items *[]topBan
		Next  string
	}{Items: &v.Bans}
	if err := target.get(ctx, "/api/v1/bans?limit=1000", &bans); err != nil {
		return nil, err
	}
	v.MoreBans = bans.Next != ""
	alerts := struct{ Items *[]topAlert }{&v.Alerts}
	err = target.get(ctx, "/api/v1/alerts?limit=1000&state=active", &alerts)
	if err != nil {
		return nil, err
	}
	v.Degraded, err = target.troubles(ctx, o.node)
	return v, err
}

// curveTime returns the time span of the curve for a window: the next longer one, and at least a minute.
func curveTime(window time.Duration) time.Duration {
	return max(nextWindow(window), window, time.Minute)
}
