"""Writes bars and the indicators that TA-Lib computes from them.

    micromamba create -p ./env -c conda-forge ta-lib    # 0.6.4
    ./env/bin/python generate.py > talib.csv
    ./env/bin/python generate.py --totals $FAILSHUT_REFERENCE > totals.csv

talib.csv has synthetic bars. Real prices must not be committed, so totals.csv has only the count and the
sum of each indicator's values. To compare every bar of a price file, pass the result to the test:

    ./env/bin/python generate.py prices.csv.gz > /tmp/talib.csv
    go test -v -run TestIndicatorsAgreeWithTALib .. -args -talib /tmp/talib.csv

TA-Lib has no VWAP; that column is numpy's weighted average of TA-Lib's typical price. The Keltner channels
are made from its EMA and ATR. An empty field means that the indicator has no value yet.
"""
import csv
import gzip
import math
import random
import sys

import numpy as np
import talib

REAL = ["authoring/data/YHOO.csv.gz", "authoring/data/SPY_5m.csv.gz", "authoring/data/BTCUSDT-1h.csv.gz"]
INPUTS = ("high", "low", "close", "volume")


def synthetic():
    random.seed(1)
    bars, cents = [], 10_000
    for n in range(160):
        start = cents + (random.randint(-400, 400) if n % 17 == 0 else 0)  # an occasional gap
        cents = start + random.randint(-120, 120) if n % 11 else cents  # an occasional unchanged close
        top, bottom = max(start, cents) + random.randint(0, 60), min(start, cents) - random.randint(0, 60)
        bars.append((top / 100, bottom / 100, cents / 100, random.randint(1, 5000) if n % 13 != 5 else 0))
    return bars


def read(path):
    with gzip.open(path, "rt") as f:
        header, *rows = csv.reader(f)
    places = [[name.lower() for name in header].index(name) for name in INPUTS]
    return [[float(row[n]) for n in places] for row in rows]


def indicators(bars):
    high, low, close, volume = (np.array(x, dtype=float) for x in zip(*bars))
    typical = talib.TYPPRICE(high, low, close)
    columns = dict(sma=talib.SMA(close, 10), ema=talib.EMA(close, 10), rsi=talib.RSI(close, 14))
    columns.update(atr=talib.ATR(high, low, close, 14))
    columns.update(zip(("macd", "signal", "histogram"), talib.MACD(close, 12, 26, 9)))
    columns.update(zip(("upper", "middle", "lower"), talib.BBANDS(close, 20, 2, 2, talib.MA_Type.SMA)))
    columns.update(vwap=[np.average(typical[: n + 1], weights=volume[: n + 1]) for n in range(len(bars))])
    columns.update(wma=talib.WMA(close, 10), obv=talib.OBV(close, volume), cci=talib.CCI(high, low, close, 20))
    columns.update(zip(("k", "d"), talib.STOCH(high, low, close, 14, 3, talib.MA_Type.SMA, 4, talib.MA_Type.SMA)))

    # The lines of one indicator become ready together.
    def together(**lines):
        unready = np.isnan(sum(lines.values()))
        columns.update({name: np.where(unready, np.nan, line) for name, line in lines.items()})

    # Equal upward and downward movements cancel. Floats keep such ties only between whole numbers, and ADX
    # does not depend on the unit.
    whole = [np.round(x * 1e6) for x in (high, low, close)]
    together(adx=talib.ADX(*whole, 14), plus_di=talib.PLUS_DI(*whole, 14), minus_di=talib.MINUS_DI(*whole, 14))
    middle, offset = talib.EMA(close, 20), 2 * talib.ATR(high, low, close, 10)
    together(keltner_upper=middle + offset, keltner_middle=middle, keltner_lower=middle - offset)
    return columns


def text(x):
    return "" if np.isnan(x) else f"{x:.10f}".rstrip("0").rstrip(".")


if sys.argv[1:2] == ["--totals"]:
    print("file,indicator,count,sum")
    for name in REAL:
        for column, line in indicators(read(f"{sys.argv[2]}/{name}")).items():
            values = [x for x in line if not np.isnan(x)]
            print(f"{name},{column},{len(values)},{text(math.fsum(values))}")
else:
    bars = read(sys.argv[1]) if sys.argv[1:] else synthetic()
    columns = dict(zip(INPUTS, zip(*bars))) | indicators(bars)
    print(",".join(columns))
    for row in zip(*columns.values()):
        print(",".join(map(text, row)))
