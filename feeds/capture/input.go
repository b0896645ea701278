package capture

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"time"
)

// input is a file whose reads, including blocked reads of a pipe, end when ctx is done.
type input struct {
	ctx      context.Context // stored because Read takes no context
	file     *os.File
	stopWake func() bool
	pipe     bool // a pipe or device, which can be read only once
}

// openInput opens the file at path. For a named pipe it blocks until there is a writer or ctx is
// done.
func openInput(ctx context.Context, path string) (*input, error) {
	if err := ctx.Err(); err != nil {
		return nil, stopped(err)
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("capture: %w", err)
	}
	if info.Mode()&fs.ModeNamedPipe != 0 {
		defer wakeOpener(ctx, path)()
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("capture: %w", err)
	}
	in := &input{ctx: ctx, file: f, pipe: !info.Mode().IsRegular()}
	in.stopWake = context.AfterFunc(ctx, func() {
		_ = f.SetReadDeadline(time.Unix(1, 0)) // fails only for files whose reads do not block
	})
	return in, nil
}

// wakeOpener unblocks an open of the named pipe at path when ctx is done, by opening it for
// writing. Call the returned function once the open has returned.
func wakeOpener(ctx context.Context, path string) func() {
	opened := make(chan struct{})
	stopWake := context.AfterFunc(ctx, func() {
		if w, err := os.OpenFile(path, os.O_RDWR, 0); err == nil { // O_WRONLY would block until there is a reader
			<-opened
			_ = w.Close()
		}
	})
	return func() {
		close(opened)
		stopWake()
	}
}

// Read reads until ctx ends.
func (in *input) Read(p []byte) (int, error) {
	if err := in.ctx.Err(); err != nil {
		return 0, stopped(err)
	}
	n, err := in.file.Read(p)
	if ended := in.ctx.Err(); err != nil && ended != nil {
		return n, stopped(ended)
	}
	return n, err
}

// Close closes the file.
func (in *input) Close() error {
	in.stopWake()
	return in.file.Close()
}

func stopped(err error) error { return fmt.Errorf("capture: read interrupted: %w", err) }
