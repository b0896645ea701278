"""Runs the sma strategy in vectorbt for BenchmarkAgainstVectorbt.

Each input line is a JSON request. The reply is the CPU time, including reading, and the number of fills.
"""
import json
import sys
import time

import pandas as pd
import vectorbt as vbt


def run(files: list[str], fast: list[int], slow: list[int]) -> int:
    frames = [pd.read_csv(name, index_col=0, parse_dates=True) for name in files]
    close, opening = (pd.concat([f[column] for f in frames], axis=1, keys=range(len(frames))) for column in ("Close", "Open"))
    pairs = [(f, s) for f in fast for s in slow]
    quick = vbt.MA.run(close, [f for f, _ in pairs]).ma.to_numpy()
    lagging = vbt.MA.run(close, [s for _, s in pairs]).ma.to_numpy()
    close, opening = close.vbt.tile(len(pairs)), opening.vbt.tile(len(pairs))
    # A decision at one bar's close trades at the next bar's open.
    entries, exits = (close.vbt.wrapper.wrap(x).vbt.fshift(1, fill_value=False) for x in (quick > lagging, quick < lagging))
    result = vbt.Portfolio.from_signals(close, entries, exits, price=opening, size=100, fees=0.001, init_cash=1e9)
    result.total_profit()
    return len(result.order_records)


for line in sys.stdin:
    start = time.process_time()
    fills = run(**json.loads(line))
    print(time.process_time() - start, fills, flush=True)
