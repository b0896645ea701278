//go:build ignore

// This program prints the versions of package states. generate builds it from the release's source.
package main

import (
	"encoding/json"
	"log"
	"os"

	"github.com/failshut/failshut/testdata/92f1dfac/states"
)

func main() {
	out := json.NewEncoder(os.Stdout)
	out.SetIndent("", "  ")
	if err := out.Encode(states.Versions); err != nil {
		log.Fatal(err)
	}
}
