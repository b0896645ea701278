"""Writes talib.csv: synthetic bars and the indicators that TA-Lib computes from them.

    micromamba create -p ./env -c conda-forge ta-lib    # 0.6.4
    ./env/bin/python generate.py > talib.csv

TA-Lib has no VWAP; that column is numpy's weighted average of TA-Lib's typical price.
An empty field means that the indicator has no value yet.
"""
import random

import numpy as np
import talib

random.seed(1)
bars, cents = [], 10_000
for n in range(160):
    start = cents + (random.randint(-400, 400) if n % 17 == 0 else 0)  # an occasional gap
    cents = start + random.randint(-120, 120) if n % 11 else cents  # an occasional unchanged close
    top, bottom = max(start, cents) + random.randint(0, 60), min(start, cents) - random.randint(0, 60)
    bars.append((top / 100, bottom / 100, cents / 100, random.randint(1, 5000) if n % 13 != 5 else 0))
high, low, close, volume = (np.array(x, dtype=float) for x in zip(*bars))

typical = talib.TYPPRICE(high, low, close)
columns = dict(high=high, low=low, close=close, volume=volume)
columns.update(sma=talib.SMA(close, 10), ema=talib.EMA(close, 10), rsi=talib.RSI(close, 14))
columns.update(atr=talib.ATR(high, low, close, 14))
columns.update(zip(("macd", "signal", "histogram"), talib.MACD(close, 12, 26, 9)))
columns.update(zip(("upper", "middle", "lower"), talib.BBANDS(close, 20, 2, 2, talib.MA_Type.SMA)))
columns.update(vwap=[np.average(typical[: n + 1], weights=volume[: n + 1]) for n in range(len(bars))])

print(",".join(columns))
for row in zip(*columns.values()):
    print(",".join("" if np.isnan(x) else f"{x:.10f}".rstrip("0").rstrip(".") for x in row))
