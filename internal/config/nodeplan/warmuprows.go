package nodeplan

import (
	"errors"
	"fmt"
	"strings"

	"github.com/failshut/failshut/feeds/history"
)

// inNodeFile explains what stands for the flags that an error about a warm-up file names.
func inNodeFile(err error) error {
	switch {
	case errors.Is(err, history.ErrAmbiguous):
		return fmt.Errorf(`%w (a node file has no key for this flag: rewrite the file so that "failshut data inspect" reads it without flags)`, err)
	case err != nil && strings.Contains(err.Error(), "--bad-rows"):
		return fmt.Errorf("%w (in a node file, the key is warmup_bad_rows)", err)
	}
	return err
}
