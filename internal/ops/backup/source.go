package backup

import (
	"context"
	"fmt"
	"io"
	"reflect"

	"github.com/failshut/failshut/risk"
)

// source is a verified backup file.
type source struct {
	Manifest
	name string
	risk *risk.Recovery // nil if the backup cannot be restored
}

func scanFile(ctx context.Context, name string, store func(string, io.Reader) error) (Manifest, error) {
	f, _, err := openFile(name)
	if err != nil {
		return Manifest{}, err
	}
	defer func() { _ = f.Close() }() // read only
	return scan(ctx, f, store)
}

func discard(_ string, content io.Reader) error {
	_, err := io.Copy(io.Discard, content)
	return err
}

func readSource(ctx context.Context, name string) (b source, err error) {
	b.name = name
	b.Manifest, err = scanFile(ctx, name, func(entry string, content io.Reader) error {
		if entry == riskName {
			b.risk = risk.NewRecovery()
			if err := b.risk.Restore(content); err != nil {
				return fmt.Errorf("%w: read the risk state: %w", ErrDamaged, err)
			}
		}
		return discard(entry, content)
	})
	if err == nil && b.risk == nil && (b.single() || b.restoresCluster()) {
		err = fmt.Errorf("%w: it has no %s", ErrDamaged, riskName)
	}
	return b, err
}

// extract reads the backup again into the staging directory.
func (b *source) extract(ctx context.Context, s *staging) error {
	m, err := scanFile(ctx, b.name, func(entry string, content io.Reader) error {
		if entry == riskName {
			return discard(entry, content)
		}
		return s.store(entry, content)
	})
	if err == nil && !reflect.DeepEqual(m, b.Manifest) {
		err = fmt.Errorf("%w: the file changed during the restore", ErrDamaged)
	}
	return err
}
