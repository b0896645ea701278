package config

import "time"

// DefaultNode returns a Node with the defaults of optional keys. Required keys are left zero.
func DefaultNode() Node {
	return Node{
		Node:        Self{Dispatch: "shared"},
		Cluster:     Cluster{Raft: defaultRaft()},
		Journal:     defaultJournal(),
		Orders:      defaultOrders(),
		Risk:        defaultRisk(),
		Telemetry:   DefaultTelemetry(),
		Supervision: defaultSupervision(),
		Watchdog: Watchdog{
			Disk: DiskWatch{
				Slow: 400 * time.Millisecond, Dead: 2 * time.Second,
				NoGrants: GiB, NoGrantsBps: 500, NoGrantsBpsFrom: 20 * GiB, Shut: 128 * MiB, Ballast: 16 * MiB,
			},
			Clock: ClockWatch{Step: 50 * time.Millisecond},
		},
	}
}

func defaultJournal() Journal {
	return Journal{
		Segment: 64 * MiB, Floor: GiB, Keep: 168 * time.Hour, Queue: 16384,
		Batch: Batch{Records: 4096, Bytes: MiB},
	}
}

// DefaultTelemetry returns the settings of a node file without a telemetry section.
func DefaultTelemetry() Telemetry {
	return Telemetry{Metrics: Metrics{Enabled: true, Exemplars: true}, Traces: Traces{SampleBps: 100, Slow: 10 * time.Millisecond}}
}
