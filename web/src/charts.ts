// Stacked time series charts that share one cursor and one zoom.
import uPlot from "uplot";

/** Timeline mirrors the Go type in internal/cli/report/timeline.go. Times are seconds from the start. */
export interface Timeline {
  end: number;
  series: Series[];
  /** Shaded periods. */
  bands?: { from: number; to: number }[];
  /** Vertical lines. */
  marks?: { at: number; tone: keyof typeof dashes }[];
}

export interface Series {
  label: string;
  /** Each value holds until the next one. */
  step: boolean;
  x: number[];
  y: number[];
}

// Marks differ in pattern as well as in colour.
const dashes = { warn: [2, 3], good: [7, 4] };
const font = "11px system-ui, sans-serif";
const tickFormat = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 4 });
const valueFormat = new Intl.NumberFormat("en", { maximumFractionDigits: 3 });
export const integerSteps = Array.from({ length: 16 }, (_, n) => [1, 2, 5].map((m) => m * 10 ** n)).flat();
let timelines = 0;

/** drawTimeline appends one chart for each series to container. */
export function drawTimeline(container: HTMLElement, timeline: Timeline): void {
  const syncKey = `timeline-${timelines++}`;
  const charts = timeline.series.map((series) => drawChart(container, timeline, series, syncKey));
  followPage(container, charts);
}

/** followPage redraws charts when the width of their container or the page's theme changes, until signal aborts. */
export function followPage(container: HTMLElement, charts: uPlot[], signal?: AbortSignal): void {
  const resize = new ResizeObserver(() => {
    for (const chart of charts) chart.setSize({ width: container.clientWidth, height: chart.height });
  });
  resize.observe(container);
  signal?.addEventListener("abort", () => resize.disconnect());
  const redraw = () => {
    for (const chart of charts) chart.redraw();
  };
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", redraw, { signal });
}

/** axis is the style of every axis. */
export const axis: uPlot.Axis = {
  font,
  stroke: () => colour("muted"),
  grid: { stroke: () => colour("rule"), width: 1 },
  ticks: { show: false },
};

/** addFigure appends a captioned figure. The readout is for the value under the cursor. */
export function addFigure(container: HTMLElement, label: string): { figure: HTMLElement; readout: HTMLElement } {
  const figure = container.appendChild(document.createElement("figure"));
  const caption = figure.appendChild(document.createElement("figcaption"));
  caption.textContent = label;
  return { figure, readout: caption.appendChild(document.createElement("span")) };
}

function drawChart(container: HTMLElement, timeline: Timeline, series: Series, syncKey: string): uPlot {
  const { figure, readout } = addFigure(container, series.label);
  const yAxis: uPlot.Axis = { ...axis, size: 44, space: 18, values: (_, ticks) => ticks.map(tickFormat.format) };
  if (series.y.every(Number.isInteger)) yAxis.incrs = integerSteps;
  const line: uPlot.Series = {
    stroke: () => colour("line"),
    fill: () => colour("area"),
    width: 1.5,
    points: { show: series.x.length === 1 },
  };
  if (series.step) line.paths = uPlot.paths.stepped?.({ align: 1 });

  const options: uPlot.Options = {
    width: container.clientWidth,
    height: series.y.every((v) => v === 0 || v === 1) ? 64 : 104,
    padding: [6, 14, 0, 0],
    legend: { show: false },
    cursor: { y: false, sync: { key: syncKey } },
    scales: {
      x: { time: false, range: (_, min, max) => (coversAll(series, min, max) ? [0, timeline.end] : [min, max]) },
      y: { range: (_, min, max) => [Math.min(0, min * 1.1), max > 0 ? max * 1.1 : 1.1] },
    },
    axes: [{ ...axis, size: 22, values: (_, ticks) => ticks.map((t) => `${valueFormat.format(t)} s`) }, yAxis],
    series: [{}, line],
    hooks: {
      drawAxes: [(chart) => annotate(chart, timeline)],
      setCursor: [(chart) => readout.replaceChildren(describePoint(series, chart.cursor.idx ?? -1))],
    },
  };
  return new uPlot(options, [series.x, series.y], figure);
}

function coversAll(series: Series, min: number, max: number): boolean {
  return series.x.every((x) => min <= x && x <= max);
}

function describePoint(series: Series, index: number): string {
  const [x, y] = [series.x[index], series.y[index]];
  return x === undefined || y === undefined ? "" : `${valueFormat.format(y)} at ${x.toFixed(2)} s`;
}

/** annotate draws the bands and marks behind the series. */
function annotate(chart: uPlot, { bands = [], marks = [] }: Timeline): void {
  const { ctx, bbox } = chart;
  const x = (seconds: number) => Math.round(chart.valToPos(seconds, "x", true));
  ctx.save();
  ctx.beginPath();
  ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
  ctx.clip();
  for (const { from, to } of bands) {
    ctx.fillStyle = colour("band");
    ctx.fillRect(x(from), bbox.top, x(to) - x(from), bbox.height);
    ctx.fillStyle = colour("bad"); // the edge keeps a period without duration visible
    ctx.fillRect(x(from) - 2 * uPlot.pxRatio, bbox.top, uPlot.pxRatio, bbox.height);
  }
  ctx.lineWidth = 2 * uPlot.pxRatio;
  for (const { at, tone } of marks) {
    ctx.strokeStyle = colour(tone);
    ctx.setLineDash(dashes[tone].map((length) => length * uPlot.pxRatio));
    ctx.beginPath();
    ctx.moveTo(x(at), bbox.top);
    ctx.lineTo(x(at), bbox.top + bbox.height);
    ctx.stroke();
  }
  ctx.restore();
}

/** colour returns the value of a CSS custom property, so that charts follow the page's theme. */
export function colour(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);
}
