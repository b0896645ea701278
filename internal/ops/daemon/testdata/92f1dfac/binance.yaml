node:
  data: ./data/n1
venues:
  - name: BINANCE
    kind: binance-spot
    options: {environment: testnet, api_key: "env:BINANCE_API_KEY", private_key: "file:binance.pem"}
    fees: {maker: 0.1%, taker: 0.1%, in_coins: true}   # for backtests, and to estimate fees paid in BNB
feeds:
  - format: binance-spot
    options: {environment: testnet}
instruments:
  - symbol: BTCUSDT                    # tick and lot sizes come from Binance
strategies:
  - use: sma
    bars: 1h
    params: {fast: 10, slow: 30, qty: 0.01}
orders:
  keep_stops: true                     # a shutdown leaves the stops at Binance
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 2000, max_position_value: 5000, max_daily_loss: 100}
