# Adds two strategies that cooperate through signals to examples/cluster/node.example.yaml.
# trend1 publishes the trend of ACME on n1, and follower3 trades it on n3.
s/strategies: \[cross1\]/strategies: [cross1, trend1]/
s/strategies: \[cross3\]/strategies: [cross3, follower3]/
/^  - {name: cross3,/a\
  - {name: trend1, use: trend, account: A1, feeds: [sim], instruments: [ACME]}\
  - {name: follower3, use: follower, account: A3, feeds: [sim], instruments: [ACME], params: {qty: "1", max_age: 3s}}\
\
signals:\
  peers:\
    - {id: n1, addr: "127.0.0.1:7301"}\
    - {id: n2, addr: "127.0.0.1:7302"}\
    - {id: n3, addr: "127.0.0.1:7303"}
