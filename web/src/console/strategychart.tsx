// A strategy's prices, fills, stops and plots, drawn with the panels of the backtest's report.
import { useEffect, useRef } from "preact/hooks";
import { candlePanels } from "../backtest/candles";
import { valueText } from "../backtest/format";
import { linePanel, palette } from "../backtest/lines";
import { type Canvas, type Panel, type Span, Stack } from "../backtest/stack";
import { colour } from "../charts";
import { words } from "./format";
import type { ChartFill, StrategyLive } from "./types";

export interface ChartData {
  symbol: string;
  /** It is missing if the node that runs the strategy gave no answer. */
  live?: StrategyLive;
  fills: ChartFill[];
  /** The chart shows nothing outside this period. */
  period: Span;
}

const seconds = (stamp: string) => Date.parse(stamp) / 1000;
const noCandles = { start: [], end: [], open: [], high: [], low: [], close: [] };

/** spanOf covers the data within the period, with room on the right for the latest fill. */
function spanOf({ live, fills, period: [from, to] }: ChartData): Span {
  const starts = [live?.candles.start[0], fills[0] && seconds(fills[0].at), ...(live?.plots ?? []).map((p) => p.x[0])];
  const first = Math.min(Math.max(from, Math.min(...starts.map((t) => t ?? Infinity))), to - 60);
  return [first, to + (to - first) / 50];
}

function pricePanel({ symbol, live, fills }: ChartData): Panel[] {
  const side = (sign: number) => {
    const own = fills.filter((f) => Math.sign(Number(f.qty)) === sign).sort((a, b) => seconds(a.at) - seconds(b.at));
    return { x: own.map((f) => seconds(f.at)), y: own.map((f) => Number(f.price)) };
  };
  const candles = { ...(live?.candles ?? noCandles), long: [], short: [] };
  const chart = { symbol, candles, buys: side(1), sells: side(-1), splits: { x: [], y: [] } };
  const levels = live?.levels ?? [];
  return candlePanels([chart], chart, false)
    .slice(0, 1)
    .map((panel) => ({
      ...panel,
      height: 300,
      offersLog: false,
      values: (view) => [...panel.values(view), ...levels.map((l) => Number(l.price))],
      draw(canvas) {
        drawLevels(canvas, levels);
        panel.draw(canvas);
        ringStops(canvas, fills);
      },
    }));
}

/** drawLevels draws a dashed line from the start of each stop and take-profit, and labels it. */
function drawLevels({ ctx, view, scale, x, y }: Canvas, levels: StrategyLive["levels"]): void {
  ctx.font = `${11 * scale}px system-ui, sans-serif`;
  ctx.textAlign = "right";
  ctx.textBaseline = "bottom";
  for (const { kind, price, since } of levels) {
    const [top, right] = [Math.round(y(Number(price))), x(view[1])];
    ctx.fillStyle = colour(kind === "stop" ? "warn" : "line");
    for (let left = x(Math.max(view[0], since ? seconds(since) : 0)); left < right; left += 8 * scale) {
      ctx.fillRect(left, top, 5 * scale, 1.5 * scale);
    }
    if (levels.length <= 6) ctx.fillText(`${words(kind)} ${valueText(Number(price))}`, right, top - 2 * scale);
  }
}

function ringStops({ ctx, scale, x, y }: Canvas, fills: ChartFill[]): void {
  ctx.strokeStyle = colour("warn");
  ctx.lineWidth = 1.5 * scale;
  for (const f of fills.filter((f) => f.cause === "stop")) {
    ctx.beginPath();
    ctx.arc(x(seconds(f.at)), y(Number(f.price)) + 6 * scale * Math.sign(Number(f.qty)), 9 * scale, 0, 2 * Math.PI);
    ctx.stroke();
  }
}

/** linesOf gives each plot the title of its panel: names with the same text before a slash share one. */
function linesOf({ live }: ChartData) {
  return (live?.plots ?? []).map(({ name, x, y }) => {
    const [title = "", ...rest] = name.split("/");
    return { title, name: rest.join("/"), x, y, stroke: "line" };
  });
}

/** StrategyChart keeps its zoom and its hidden lines while new data arrives. */
export function StrategyChart({ data }: { data: ChartData }) {
  const box = useRef<HTMLDivElement>(null);
  const update = useRef<(next: ChartData) => void>(undefined);
  const layout = JSON.stringify([data.symbol, data.live?.plots.map((p) => p.name)]);
  useEffect(() => {
    if (!box.current) return;
    const [prices, lines] = [pricePanel(data), linesOf(data)];
    const plots = [...new Set(lines.map((l) => l.title))].map((title) => {
      const own = lines.filter((l) => l.title === title);
      for (const [n, line] of own.entries()) line.stroke = palette[n % palette.length] ?? "line";
      return linePanel(title, 140, false, own);
    });
    const stack = new Stack(box.current, spanOf(data), [], false);
    const remove = stack.show([...prices, ...plots]);
    update.current = (next) => {
      Object.assign(prices[0] ?? {}, pricePanel(next)[0]);
      for (const [n, { x, y }] of linesOf(next).entries()) Object.assign(lines[n] ?? {}, { x, y });
      stack.update(spanOf(next));
    };
    return remove;
  }, [layout]);
  useEffect(() => update.current?.(data), [data.live, data.fills, data.period[0]]);
  return <div ref={box} class="chart" />;
}
