name: outage
hypothesis: A venue outage pages, and the page resolves after recovery.
duration: 130s
faults:
  - {at: 20s, for: 40s, inject: refuse-connections, target: venue}
expect:
  alerts: [FailshutSessionDown]
