package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cloudflare/tableflip"

	"sluice/internal/wait"
	"sluice/node/admin/configapi"
	"sluice/telemetry"
)

// Chain is this process's position in a chain of processes, each of which took over from the one
// before it.
type Chain struct {
	upgrades   *tableflip.Upgrader
	version    string // of this binary
	Generation int    // counts from 1

	// The fields below are about the predecessor; wire is nil without one.
	wire             *wire
	predecessor      hello
	early            map[string][]byte // the early parts of its state
	streamCounts     atomic.Pointer[map[string]int]
	inFlight         atomic.Pointer[map[string]map[string]int]
	tookOver         chan struct{} // closed when this process has taken over and can respond to the predecessor's requests
	predecessorEnded atomic.Bool   // the predecessor process has ended
	messages         atomic.Uint64 // counts what the predecessor has sent while it drains
	decided          atomic.Bool   // this process takes over or has given up, so it cannot do the other
	requestUpgrade   func()        // called when an operator asked the predecessor for another upgrade
}

// Join finds out whether a predecessor started this process.
func Join(version string, upgradeTimeout time.Duration) (*Chain, error) {
	upgrades, err := tableflip.New(tableflip.Options{UpgradeTimeout: upgradeTimeout})
	if err != nil {
		return nil, fmt.Errorf("prepare for upgrades: %w", err)
	}
	c := &Chain{upgrades: upgrades, version: version, Generation: 1, early: make(map[string][]byte),
		tookOver: make(chan struct{})}
	if !upgrades.HasParent() {
		return c, nil
	}
	f, err := upgrades.File("handover")
	if err != nil || f == nil {
		return nil, errors.Join(errors.New("the running process has no handover socket: it is too old, restart instead"), err)
	}
	if c.wire, err = newWire(f); err != nil {
		return nil, err
	}
	return c, c.Fail(c.readHello())
}

// readHello reads the predecessor's hello and the early parts of its state.
func (c *Chain) readHello() error {
	kind, content, err := c.wire.receive()
	if err != nil || kind != msgHello || json.Unmarshal(content, &c.predecessor) != nil {
		return errors.Join(errors.New("the predecessor has not sent a valid hello"), err)
	}
	if c.predecessor.Protocol != handoverProtocol {
		return fmt.Errorf("the running version %s hands over with protocol %d, but this one (%s) needs %d: restart instead",
			c.predecessor.Version, c.predecessor.Protocol, c.version, handoverProtocol)
	}
	if err := c.checkVersion(c.predecessor.Version); err != nil {
		return err
	}
	c.Generation = c.predecessor.Generation + 1
	return c.wire.parts(func(name string, content []byte) error {
		c.early[name] = append(c.early[name], content...)
		return nil
	})
}

// CheckDataDir returns an error when the predecessor has another data directory. This process would not
// have that data, and commands would not find the process that serves.
func (c *Chain) CheckDataDir(dataDir string) error {
	was := c.predecessor.DataDir
	is, err := filepath.Abs(dataDir)
	if was == "" || is == was || err != nil {
		return err
	}
	return fmt.Errorf("node.data_dir is %s now, but the running process has its data in %s: "+
		"stop it, move the data, and start again", is, was)
}

// Fail reports to the predecessor why this process ends, and returns err.
func (c *Chain) Fail(err error) error {
	if err != nil && c.wire != nil {
		_ = c.wire.conn.SetDeadline(time.Now().Add(time.Second))
		_ = c.wire.send(msgFailed, []byte(err.Error())) // the predecessor notices our end in any case
	}
	return err
}

// Abandon reports to the predecessor why this process cannot take over, and exits at once, whatever the start is doing.
// The predecessor continues as after a crash. Abandon does nothing once the takeover can no longer be undone.
func (c *Chain) Abandon(reason error) {
	if c.decided.CompareAndSwap(false, true) {
		_ = c.Fail(reason) // it returns its argument
		os.Exit(1)
	}
}

// ImportEarly restores the early parts of the predecessor's state, which the components need to compile the
// configuration.
func (c *Chain) ImportEarly(parts []Part, log *slog.Logger) {
	for _, p := range parts {
		if content, ok := c.early[p.Name]; ok && p.Early {
			if err := p.restore(content); err != nil {
				log.Warn("state of the predecessor not used", "part", p.Name, telemetry.KeyError, err)
			}
		}
	}
	c.early = nil
}

// ReportWaiting reports to the predecessor what this process waits for. The predecessor includes it in the
// error when the upgrade takes too long.
func (c *Chain) ReportWaiting(what string) {
	if c.wire != nil {
		_ = c.wire.send(msgWaits, []byte(what)) // TakeOver notices when the predecessor has ended
	}
}

// HasPredecessor reports whether this process was started to replace another one.
func (c *Chain) HasPredecessor() bool { return c.wire != nil }

// Predecessor is the process that this one has replaced, as the admin API shows it.
type Predecessor struct {
	PID     int            `json:"pid"`
	Version string         `json:"version"`
	Streams map[string]int `json:"streams"`
}

// Predecessor returns nil when that process has ended, or when there was none.
func (c *Chain) Predecessor() *Predecessor {
	if !c.PredecessorDrains() {
		return nil
	}
	return &Predecessor{c.predecessor.PID, c.predecessor.Version, c.PredecessorStreams()}
}

// Fds has the sockets that the predecessor has passed on. Those that are added to it are passed on to the successor.
func (c *Chain) Fds() *tableflip.Fds { return c.upgrades.Fds }

// Ready makes a process without a predecessor the one that serves. Others call TakeOver.
func (c *Chain) Ready() error { return c.upgrades.Ready() }

// Stop ends a successor that is starting, and prevents others.
func (c *Chain) Stop() { c.upgrades.Stop() }

// TookOver makes ServePredecessor respond. Call it once, when this process can respond to the predecessor's requests.
func (c *Chain) TookOver() { close(c.tookOver) }

// TakeOver makes this process the one that serves, instead of its predecessor. Before the call, the components must be
// able to do everything except accept connections. After an error, nothing has been taken over.
func (c *Chain) TakeOver(parts []Part, log *slog.Logger) (past *History, err error) {
	byName, self := make(map[string]Part), introduction{PID: os.Getpid(), Version: c.version, Hurries: true}
	for _, p := range parts {
		byName[p.Name], self.Parts = p, append(self.Parts, p.Name)
	}
	if err := c.wire.sendJSON(msgReady, self); err != nil {
		return nil, fmt.Errorf("report to the predecessor: %w", err)
	}
	err = c.wire.parts(func(name string, content []byte) error {
		p, known := byName[name]
		if !known {
			log.Debug("part of the predecessor not known", "part", name)
			return nil
		}
		if err := p.restore(content); err != nil && p.Optional {
			log.Warn("state of the predecessor not used", "part", name, telemetry.KeyError, err)
		} else if err != nil {
			return fmt.Errorf("take over %s from version %s: %w", name, c.predecessor.Version, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if !c.decided.CompareAndSwap(false, true) {
		return nil, errAborted
	}
	if err := c.upgrades.Ready(); err != nil {
		return nil, err
	}
	kind, content, err := c.wire.receive()
	switch {
	case errors.Is(err, io.EOF):
		log.Warn("the predecessor ended before it confirmed; this process takes over", "predecessor", c.predecessor.PID)
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read from the predecessor: %w", err)
	case kind != msgGo:
		return nil, errAborted
	}
	past = new(History)
	if err := json.Unmarshal(content, past); err != nil {
		log.Warn("record of upgrades not taken over", telemetry.KeyError, err)
		past = nil
	}
	return past, nil
}

// ReportServing tells the predecessor that it may end: the pid file and the service manager refer to this
// process now.
func (c *Chain) ReportServing() {
	if c.wire != nil {
		_ = c.wire.send(msgServes, nil) // it fails only when the predecessor has ended
	}
}

// ReportStopping tells a predecessor that still drains that the whole node stops.
func (c *Chain) ReportStopping() {
	if c.PredecessorDrains() {
		_ = c.wire.send(msgStops, nil) // it fails only when the predecessor has ended
	}
}

// ServePredecessor responds to the predecessor while it drains, and restores what follows of its state, starting when
// this process has taken over. It returns when the predecessor has ended.
func (c *Chain) ServePredecessor(
	ctx context.Context, handle func([]byte) ([]byte, error), parts []Part, log *slog.Logger,
) error {
	if c.wire == nil || wait.For(ctx, c.tookOver) != nil {
		return nil
	}
	defer context.AfterFunc(ctx, func() { c.wire.conn.Close() })()
	defer c.wire.conn.Close()
	restoreMore := func(name string, piece []byte) error { // what the predecessor sends after it has handed over
		if i := slices.IndexFunc(parts, func(p Part) bool { return p.Name == name && p.Follow != nil }); i >= 0 {
			return parts[i].restore(piece)
		}
		return nil // of a newer version, to which this is a way back
	}
	for {
		kind, content, err := c.wire.receive()
		if err != nil {
			break
		}
		c.messages.Add(1)
		switch kind {
		case msgRequest:
			var text []byte
			text, err = handle(content)
			// After an error, the response is empty. Without one, the predecessor could send no further request.
			err = errors.Join(err, c.wire.send(msgResponse, text))
		case msgStreams:
			var n map[string]int
			err = json.Unmarshal(content, &n)
			if err == nil {
				c.streamCounts.Store(&n)
			}
		case msgInFlight:
			var n map[string]map[string]int
			err = json.Unmarshal(content, &n)
			c.inFlight.Store(&n)
		case msgPart:
			err = takePart(content, restoreMore)
		case msgAgain:
			c.requestUpgrade()
		}
		if err != nil {
			log.Warn("the predecessor's message cannot be handled", telemetry.KeyError, err)
		}
	}
	c.predecessorEnded.Store(true)
	c.streamCounts.Store(nil)
	c.inFlight.Store(nil)
	log.Info("the predecessor has ended", "predecessor", c.predecessor.PID)
	return nil
}

// predecessorSilence is how long a predecessor may send nothing before it counts as hanging. One that drains reports
// its streams twice a second.
const predecessorSilence = 10 * time.Second

// AwaitPredecessor waits until the process that this one has replaced has exited or hangs, or ctx ends. That process
// ends after its own node.drain_timeout. Call it only after this process has taken over.
//
// A process that stops must outlast its predecessor. The predecessor's last requests need its decisions. And until the
// predecessor exits, this process is its child, so a service manager would not learn that it has ended with success.
func (c *Chain) AwaitPredecessor(ctx context.Context) {
	for {
		heard := c.messages.Load()
		bounded, cancel := context.WithTimeout(ctx, predecessorSilence)
		err := c.upgrades.WaitForParent(bounded)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || c.messages.Load() == heard {
			return
		}
	}
}

// PredecessorDrains reports whether the process that this one replaced still runs.
func (c *Chain) PredecessorDrains() bool { return c.wire != nil && !c.predecessorEnded.Load() }

// EndStreams tells the draining process of a generation to end its streams now. It reports whether there is one.
func (c *Chain) EndStreams(generation int) (configapi.Drained, bool, error) {
	if !c.PredecessorDrains() || generation != c.predecessor.Generation {
		return configapi.Drained{}, false, nil
	}
	d := configapi.Drained{Generation: generation, PID: c.predecessor.PID, Streams: c.PredecessorStreams()}
	if err := c.wire.send(msgEnd, nil); err != nil && c.PredecessorDrains() {
		return d, true, fmt.Errorf("process %d cannot be reached: %w", d.PID, err)
	}
	return d, true, nil
}

// PredecessorInFlight returns how many requests the predecessor still has at an upstream of a service.
func (c *Chain) PredecessorInFlight(service, url string) int {
	if n := c.inFlight.Load(); n != nil {
		return (*n)[service][url]
	}
	return 0
}

// PredecessorStreams returns the streams that the predecessor still has, or nil when it has ended.
func (c *Chain) PredecessorStreams() map[string]int {
	if n := c.streamCounts.Load(); n != nil {
		return *n
	}
	return nil
}
