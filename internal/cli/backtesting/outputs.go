package backtesting

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// pendingFiles holds output files that are written under temporary names, so that a failed or
// interrupted command leaves earlier results as they were.
type pendingFiles struct {
	inputs []string // must not be overwritten
	files  []pendingFile

	private bool // only their owner may read them
}

type pendingFile struct {
	*os.File
	flag   string
	target string // empty for a device or pipe, which is written directly
}

// CheckNotInput returns a UsageError if the output file is an input, under any name.
func CheckNotInput(flag, name string, inputs []string) error {
	if out, err := os.Stat(name); err == nil {
		for _, input := range inputs {
			if in, err := os.Stat(input); err == nil && os.SameFile(in, out) {
				return usagef("%s %s would overwrite the input file %s", flag, name, input)
			}
		}
	}
	return nil
}

// create opens the output file that a flag names. It returns a nil Writer if name is empty.
func (p *pendingFiles) create(flag, name string) (io.Writer, error) {
	if name == "" {
		return nil, nil
	}
	if err := CheckNotInput(flag, name, p.inputs); err != nil {
		return nil, err
	}
	f, err := p.open(name)
	if err != nil {
		if cause, ok := errors.AsType[*fs.PathError](err); ok {
			err = cause.Err // its path may be the temporary one
		}
		return nil, fmt.Errorf("create %s %s: %w", flag, name, err)
	}
	f.flag = flag
	p.files = append(p.files, f)
	for _, other := range p.files[:len(p.files)-1] {
		if f.target != "" && other.target == f.target {
			return nil, usagef("%s and %s name the same file, %s", other.flag, flag, name)
		}
	}
	return f.File, nil
}

func (p *pendingFiles) open(name string) (f pendingFile, err error) {
	mode := fs.FileMode(0o666)
	if info, err := os.Stat(name); err == nil {
		// Opening also rejects a directory or a read-only file, which a rename would not.
		if f.File, err = os.OpenFile(name, os.O_WRONLY, 0); err != nil || !info.Mode().IsRegular() {
			return f, err
		}
		_ = f.Close() // nothing was written
		mode = info.Mode().Perm()
	} else if !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	if f.target, err = resolvePath(name); err != nil {
		return f, err
	}
	if p.private {
		mode &= 0o600
	}
	temporary := filepath.Join(filepath.Dir(f.target), ".failshut-"+rand.Text()+".tmp")
	f.File, err = os.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	return f, err
}

// resolvePath returns the absolute path of a file without symbolic links. Only its directory must
// exist.
func resolvePath(name string) (string, error) {
	resolved, err := filepath.EvalSymlinks(name)
	if err != nil {
		dir, base := filepath.Split(name)
		if dir, err = filepath.EvalSymlinks(dir + "."); err != nil {
			return "", err
		}
		resolved = filepath.Join(dir, base)
	}
	return filepath.Abs(resolved)
}

// commit closes the files and gives them their final names.
func (p *pendingFiles) commit() error {
	for len(p.files) > 0 {
		f := p.files[0]
		err := f.Close()
		if err == nil && f.target != "" {
			err = os.Rename(f.Name(), f.target)
		}
		if err != nil {
			return fmt.Errorf("write %s: %w", f.flag, err)
		}
		p.files = p.files[1:]
	}
	return nil
}

// discard removes the files that were not committed.
func (p *pendingFiles) discard() {
	for _, f := range p.files {
		_ = f.Close() // the content is not needed
		if f.target != "" {
			_ = os.Remove(f.Name()) // the command already reports why it failed
		}
	}
}
