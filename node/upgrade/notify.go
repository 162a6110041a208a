package upgrade

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"sluice/internal/must"
	"sluice/telemetry"
)

// notify sends the state of this process to the service manager (sd_notify(3)). Without NOTIFY_SOCKET there
// is not a service manager, and notify does nothing.
func notify(log *slog.Logger, state string) {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return
	}
	// A leading @ means an abstract address, as in NOTIFY_SOCKET.
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: path, Net: "unixgram"})
	if err == nil {
		_ = conn.SetWriteDeadline(time.Now().Add(time.Second)) // its queue may be full
		_, err = conn.Write([]byte(state))
		conn.Close()
	}
	if err != nil {
		log.Warn("service manager not notified", telemetry.KeyError, err)
	}
}

// NotifyReady reports that this process serves and is the main one. After an upgrade it is not the process
// that the service manager started.
func NotifyReady(log *slog.Logger, generation int) {
	notify(log, fmt.Sprintf("READY=1\nMAINPID=%d\nSTATUS=serving, generation %d\n", os.Getpid(), generation))
}

// WatchdogInterval returns how often the service manager must hear [NotifyAlive]; 0 if it has no watchdog
// (sd_watchdog_enabled(3)). A successor has inherited the id of the first process.
func WatchdogInterval(isSuccessor bool) time.Duration {
	usec, err := strconv.ParseUint(os.Getenv("WATCHDOG_USEC"), 10, 50)
	pid := os.Getenv("WATCHDOG_PID")
	ofAnother := pid != "" && pid != strconv.Itoa(os.Getpid()) && !isSuccessor
	if err != nil || ofAnother {
		return 0
	}
	return time.Duration(usec) * time.Microsecond / 3
}

// NotifyAlive resets the watchdog.
func NotifyAlive(log *slog.Logger) { notify(log, "WATCHDOG=1\n") }

// NotifyStillStarting asks the service manager to let the start take at least so much longer.
func NotifyStillStarting(log *slog.Logger, more time.Duration) {
	notify(log, fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d\nSTATUS=loading policies\n", more.Microseconds()))
}

// NotifySuccessorCrashed makes this process the main one again, so that its exit code becomes the result of the
// service. The service manager has not seen the successor's, because that was a child of this process.
func NotifySuccessorCrashed(log *slog.Logger) {
	notify(log, fmt.Sprintf("MAINPID=%d\nSTATUS=the new process has crashed\n", os.Getpid()))
}

// NotifyStopping reports that this process drains and then ends.
func NotifyStopping(log *slog.Logger) { notify(log, "STOPPING=1\nSTATUS=draining\n") }

// notifyUpgrading reports that an upgrade has begun. NotifyReady in the new process, or notifyUpgradeFailed
// in this one, reports the result. A unit of the type notify-reload waits for that.
func notifyUpgrading(log *slog.Logger) {
	var now unix.Timespec
	must.Do(unix.ClockGettime(unix.CLOCK_MONOTONIC, &now)) // every Linux has this clock
	notify(log, fmt.Sprintf("RELOADING=1\nMONOTONIC_USEC=%d\nSTATUS=upgrading\n", now.Nano()/1000))
}

// notifyUpgradeFailed reports that this process still serves, and why the upgrade failed.
func notifyUpgradeFailed(log *slog.Logger, generation int, reason error) {
	text := strings.ReplaceAll(reason.Error(), "\n", "; ") // a newline would start another assignment
	notify(log, fmt.Sprintf("READY=1\nSTATUS=upgrade failed: %s; generation %d goes on\n", text, generation))
}
