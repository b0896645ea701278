name: healthy
hypothesis: A healthy node fires no alert.
duration: 5m # the test stops it earlier
faults: []
