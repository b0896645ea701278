// The PnL chart. The node keeps no PnL history, so the page records what it receives.
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { axis, colour } from "../charts";

const pointsKept = 3600;
const histories = new Map<string, [number[], (number | null)[]]>();

function record(currency: string, at: number, value: number | null) {
  const [x, y] = histories.get(currency) ?? [[], []];
  const previous = x.at(-1);
  if (previous === undefined || at > previous) {
    if (previous !== undefined && at - previous > 3) {
      x.push(previous + 1); // show a gap while the page had no data
      y.push(null);
    }
    x.push(at);
    y.push(value);
  }
  const kept: [number[], (number | null)[]] = [x.slice(-pointsKept), y.slice(-pointsKept)];
  histories.set(currency, kept);
  return kept;
}

export function ProfitChart({ currency, at, net }: { currency: string; at: string; net: string | null }) {
  const box = useRef<HTMLDivElement>(null);
  const chart = useRef<uPlot>(undefined);
  useEffect(() => {
    const element = box.current;
    if (!element) return;
    const clock = (_: uPlot, ticks: number[]) => ticks.map((t) => new Date(1000 * t).toISOString().slice(11, 19));
    const options: uPlot.Options = {
      width: element.clientWidth,
      height: 200,
      legend: { show: false },
      cursor: { show: false },
      scales: { x: { time: false, range: (_, from, to) => [Math.min(from, to - 30), to] } },
      axes: [
        { ...axis, size: 28, space: 90, incrs: [5, 10, 30, 60, 300, 600, 1800, 3600, 21600], values: clock },
        { ...axis, size: 56 },
      ],
      series: [{}, { stroke: () => colour("line"), fill: () => colour("area"), width: 2, points: { show: false } }],
    };
    const plot = new uPlot(options, [[], []], element);
    const resize = new ResizeObserver(() => plot.setSize({ width: element.clientWidth, height: plot.height }));
    resize.observe(element);
    chart.current = plot;
    return () => {
      resize.disconnect();
      plot.destroy();
    };
  }, []);
  useEffect(
    () => chart.current?.setData(record(currency, Date.parse(at) / 1000, net === null ? null : Number(net))),
    [at],
  );
  return <div ref={box} class="chart" role="img" aria-label={`Net PnL in ${currency} since this page was opened`} />;
}
