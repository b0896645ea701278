// Package userstate examines a strategy's own struct by reflection, for strategy.Saved and strategy.Per. It
// has four jobs:
//
//   - shape.go describes the type of a state as text, whose hash is the state's version. A stored state is
//     restored only under the same version, so a change to that text would discard the state of every
//     strategy. It also rejects the types that JSON would not restore.
//   - json.go decodes a state strictly: an unknown or missing field is an error.
//   - undo.go takes a checkpoint of a state. After a restart, the shell replays handled bars to rebuild the
//     fields outside that state, and then undoes their changes to the state itself.
//   - indicators.go finds the indicators in the struct, which show how many bars the strategy needs.
//
// Per maps instruments to values and has no exported field. This package cannot import it, so
// [New] takes the import path of package strategy and a function that opens a Per.
package userstate
