package cluster

import (
	"log"
	"os"
	"testing"
)

func TestImportLeavesTheStandardLoggerAlone(t *testing.T) {
	if _, ok := log.Writer().(*os.File); !ok || log.Flags() != log.LstdFlags {
		t.Errorf("the standard logger writes to a %T with flags %d, want a file and %d",
			log.Writer(), log.Flags(), log.LstdFlags)
	}
}
