// The charts of a backtest, on one time axis.
import { candlePanels, type PriceChart } from "./backtest/candles";
import { drawHistogram, type Histogram } from "./backtest/histogram";
import { type Line, linePanel, palette, type Series } from "./backtest/lines";
import { type Span, Stack } from "./backtest/stack";

/** Charts mirrors the Go type in internal/cli/report/backtest.go. */
export interface Charts {
  equity: Line;
  benchmark: Series;
  /** In percent; never positive. */
  drawdown: Line;
  sharpe: Line;
  returns: Histogram;
  prices: PriceChart[] | null;
  plots: { title: string; series: Series[] }[] | null;
  folds: number[];
  /** The data has no time of day. */
  daily: boolean;
}

/** drawBacktest appends the charts to container. Those over time share one cursor and one zoom. */
export function drawBacktest(container: HTMLElement, charts: Charts): void {
  const [prices, plots, { daily }] = [charts.prices ?? [], charts.plots ?? [], charts];
  const own = { ...charts.equity, name: "Strategy", stroke: "line", places: 2 };
  const benchmark = { ...charts.benchmark, stroke: "muted", places: 2 };
  // Beside a benchmark that moves far more, equity is a flat line, so it also gets a chart of its own.
  const equity =
    benchmark.x.length > 0 && extent(benchmark) > 5 * extent(own)
      ? [
          linePanel("Equity", 180, daily, [{ ...own, name: "", fill: "area" }]),
          linePanel("Benchmark", 130, daily, [own, benchmark]),
        ]
      : [linePanel("Equity", 220, daily, [{ ...own, fill: "area" }, benchmark])];
  const drawdown = linePanel("Drawdown", 120, daily, [
    { ...charts.drawdown, name: "", stroke: "bad", fill: "band", places: 2, unit: "%" },
  ]);
  const plotted = plots.map(({ title, series }) =>
    linePanel(
      title,
      140,
      daily,
      series.map((s, n) => ({ ...s, stroke: palette[n % palette.length] ?? "line" })),
    ),
  );
  const symbols = prices.toSorted((a, b) => a.symbol.localeCompare(b.symbol, "en", { numeric: true }));
  const priced = candlePanels(symbols, prices[0], daily);
  const stack = new Stack(container, spanOf(charts), charts.folds, daily);
  const sharpe = { ...charts.sharpe, name: "", stroke: "line", places: 2 };
  stack.show([
    ...equity.map((panel) => ({ ...panel, offersLog: true })),
    { ...drawdown, top: 0, unit: "%" },
    ...(sharpe.x.length > 0 ? [linePanel("Rolling Sharpe ratio, six months", 120, true, [sharpe])] : []),
    ...priced,
    ...plotted,
  ]);
  drawHistogram(container, charts.returns);
}

function extent({ y }: Line): number {
  return Math.max(...y) - Math.min(...y);
}

function spanOf({ equity, prices }: Charts): Span {
  const candles = (prices ?? []).map((p) => p.candles);
  const first = Math.min(equity.x[0] ?? 0, ...candles.map((c) => c.start[0] ?? Infinity));
  const last = Math.max(equity.x.at(-1) ?? 0, ...candles.map((c) => c.end.at(-1) ?? -Infinity));
  return first < last ? [first, last] : [first - 1, last + 1];
}
