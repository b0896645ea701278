// Package libraries holds the runnable examples for docs/guides/libraries.md. It has no API.
package libraries
