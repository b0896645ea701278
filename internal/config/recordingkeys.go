package config

// Recording saves what each strategy receives and decides in the directory `recordings` of
// `node.data`, for [`failshut strategy replay`](../guides/replay.md). Backtests are not recorded,
// and `failshut paper` needs `--record`.
type Recording struct {
	// Whether strategies are recorded.
	Enabled bool `yaml:"enabled"`
	// Disk space for all recordings. The oldest finished runs are deleted first, and one run may
	// take half of it.
	MaxSize Size `yaml:"max_size" opt:"" min:"1MiB"`
}
