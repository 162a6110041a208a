package filewatch

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"sluice/internal/wait"
)

const (
	writeEvents  = unix.IN_MODIFY | unix.IN_CLOSE_WRITE
	fileEvents   = writeEvents | unix.IN_ATTRIB
	folderEvents = unix.IN_CREATE | unix.IN_MOVED_TO | unix.IN_MOVED_FROM | unix.IN_DELETE | unix.IN_ONLYDIR
)

// Watcher watches files. The watch of a file reports when it is written and closed. The watches of its
// folder, and of the folder of the link's target, report when an editor or Kubernetes replaces the file. A
// nil Watcher reports nothing.
type Watcher struct {
	queue *os.File // the inotify queue
	conn  syscall.RawConn
	saved wait.Signal
	done  chan struct{} // closed when the reading goroutine has ended

	mu      sync.Mutex // guards the fields below, and reading the queue
	paths   Paths
	files   map[int]*file   // by their watches
	folders map[int]string  // the watches of the folders, with the names of those in which files may appear
	begun   map[string]bool // files in such folders that are being written, perhaps before they had a watch
	changes uint64
}

type file struct {
	path    string
	writing bool
}

// Open watches the files that paths returns, which need not exist. The folder of one of them must exist.
func Open(paths Paths) (*Watcher, error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("watch files: %w", err)
	}
	w := &Watcher{
		queue: os.NewFile(uintptr(fd), "inotify"),
		saved: wait.NewSignal(),
		done:  make(chan struct{}),
		paths: paths,
		begun: map[string]bool{},
	}
	w.conn, err = w.queue.SyscallConn()
	if err == nil {
		_, err = w.follow(fd)
	}
	if err != nil {
		w.queue.Close()
		return nil, fmt.Errorf("watch files: %w", err)
	}
	go func() {
		defer close(w.done)
		// Read returns when the queue is closed.
		_ = w.conn.Read(func(fd uintptr) bool {
			w.readEvents(int(fd))
			return false
		})
	}()
	return w, nil
}

// Replace makes w watch the files that paths returns. That is not a change of the files.
func (w *Watcher) Replace(paths Paths) {
	if w == nil {
		return
	}
	_ = w.conn.Control(func(fd uintptr) { // after Close there is nothing to watch
		w.readEvents(int(fd))
		w.mu.Lock()
		defer w.mu.Unlock()
		w.paths = paths
		_, _ = w.follow(int(fd)) // a missing folder is found again by callers that poll
	})
}

// Close ends the watch.
func (w *Watcher) Close() error {
	if w == nil {
		return nil
	}
	err := w.queue.Close()
	<-w.done
	return err
}

// Saved returns a channel that delivers a value after a file was written and closed, or replaced. One
// value stands for all changes since the last value.
func (w *Watcher) Saved() <-chan struct{} {
	if w == nil {
		return nil
	}
	return w.saved
}

// State returns the current state, which includes every write made before the call.
func (w *Watcher) State() State {
	if w == nil {
		return State{}
	}
	_ = w.conn.Control(func(fd uintptr) { w.readEvents(int(fd)) }) // after Close, the last state remains
	w.mu.Lock()
	defer w.mu.Unlock()
	s := State{Changes: w.changes}
	for _, f := range w.files {
		s.Writing = s.Writing || f.writing || w.begun[f.path]
	}
	return s
}

// readEvents handles the events in the queue.
func (w *Watcher) readEvents(fd int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	buf := make([]byte, 64*(unix.SizeofInotifyEvent+unix.NAME_MAX+1))
	for {
		n, err := unix.Read(fd, buf)
		if err == unix.EINTR {
			continue
		}
		if err != nil || n <= 0 {
			return // EAGAIN: the queue is empty
		}
		moved := false
		for events := buf[:n]; len(events) >= unix.SizeofInotifyEvent; {
			watch := int(int32(binary.NativeEndian.Uint32(events)))
			mask := binary.NativeEndian.Uint32(events[4:])
			end := unix.SizeofInotifyEvent + int(binary.NativeEndian.Uint32(events[12:]))
			name := unix.ByteSliceToString(events[unix.SizeofInotifyEvent:end])
			events = events[end:]
			if w.event(watch, mask, name) {
				moved = true
			}
		}
		if moved {
			if other, _ := w.follow(fd); other { // a missing folder is found again by callers that poll
				w.changed()
			}
		}
	}
}

// event handles one event. It reports whether the paths may lead to other files now.
func (w *Watcher) event(watch int, mask uint32, name string) (moved bool) {
	f := w.files[watch]
	switch {
	case mask&unix.IN_Q_OVERFLOW != 0: // events were lost, so assume that the files are complete
		for _, f := range w.files {
			f.writing = false
		}
		clear(w.begun)
		w.changed()
		return true
	case f == nil:
		if folder := w.folders[watch]; folder != "" {
			path := filepath.Join(folder, name)
			if mask&unix.IN_MODIFY != 0 {
				w.begun[path] = true
			} else {
				delete(w.begun, path)
			}
		}
		return mask&writeEvents == 0
	case mask&unix.IN_IGNORED != 0: // deleted
		delete(w.files, watch)
		w.changed()
		return true
	case mask&unix.IN_MODIFY != 0:
		f.writing = true
		w.changes++
	case mask&unix.IN_CLOSE_WRITE != 0:
		f.writing = false
		w.changed()
	default: // for example, the file's permissions
		w.changed()
	}
	return false
}

func (w *Watcher) changed() {
	w.changes++
	w.saved.Send()
}

// follow watches the files to which the paths lead now, and reports whether these are other files than before. A file
// that is watched already keeps its watch, so that its events can be distinguished from those of other files.
func (w *Watcher) follow(fd int) (other bool, err error) {
	paths, growing := w.paths()
	folders := map[int]string{}
	tried := map[string]bool{}
	add := func(folder, name string, events uint32) {
		if tried[folder] {
			return
		}
		tried[folder] = true
		var watch int
		watch, err = unix.InotifyAddWatch(fd, folder, events|unix.IN_MASK_ADD)
		if err == nil && folders[watch] == "" {
			folders[watch] = name
		}
	}
	for _, folder := range growing {
		add(folder, folder, folderEvents|writeEvents)
	}
	files := map[int]*file{}
	for _, path := range paths {
		add(filepath.Dir(path), "", folderEvents)
		add(filepath.Dir(target(path)), "", folderEvents)
		watch, missing := unix.InotifyAddWatch(fd, path, fileEvents|unix.IN_MASK_ADD)
		if _, isFolder := folders[watch]; missing == nil && !isFolder {
			other = other || w.files[watch] == nil
			files[watch] = cmp.Or(w.files[watch], &file{path: path})
		}
	}
	other = other || len(files) != len(w.files)
	for _, watch := range slices.AppendSeq(slices.Collect(maps.Keys(w.files)), maps.Keys(w.folders)) {
		if _, isFolder := folders[watch]; !isFolder && files[watch] == nil {
			_, _ = unix.InotifyRmWatch(fd, uint32(watch)) // it may have ended by itself
		}
	}
	w.files, w.folders = files, folders
	maps.DeleteFunc(w.begun, func(path string, _ bool) bool { return !slices.Contains(growing, filepath.Dir(path)) })
	if len(folders) > 0 {
		err = nil
	}
	return other, err
}

// target returns the file to which the links at path lead, or path itself when they cannot be resolved.
func target(path string) string {
	if t, err := filepath.EvalSymlinks(path); err == nil {
		return t
	}
	return path
}
