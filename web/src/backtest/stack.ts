// A stack of charts with one time axis. uPlot draws the axes and the cursor, and each panel its data.
import uPlot from "uplot";
import { addFigure, axis, colour, followPage } from "../charts";
import { timeTick, valueTick } from "./format";

export type Span = [min: number, max: number];

export interface Panel {
  label: string;
  height: number;
  unit?: string;
  /** The top of the value axis, if it is fixed. */
  top?: number;
  /** The reader can choose a logarithmic axis, which applies while all values in view are positive. */
  offersLog?: boolean;
  /** Returns elements for the caption. They call changed after they alter what a panel draws. */
  controls?: (changed: () => void) => HTMLElement[];
  /** Returns values that the axis must cover while a period is in view. */
  values(view: Span): number[];
  draw(canvas: Canvas): void;
  /** Describes the data at a time. A pixel is perPixel seconds wide. */
  describe(time: number, perPixel: number): string;
}

/** Canvas is the plot area of a panel, in device pixels. */
export interface Canvas {
  ctx: CanvasRenderingContext2D;
  view: Span;
  top: number;
  width: number;
  /** Device pixels in a CSS pixel. */
  scale: number;
  x(time: number): number;
  y(value: number): number;
}

const day = 86400;

export class Stack {
  private readonly charts = new Map<uPlot, Panel>();
  private readonly logarithmic = new Set<Panel>();
  private view: Span;
  private axisWidth = 0;

  constructor(
    private readonly container: HTMLElement,
    private span: Span,
    private readonly folds: number[],
    private readonly daily: boolean,
  ) {
    this.view = span;
  }

  /** show draws the panels, and returns a function that empties the container. */
  show(panels: Panel[]): () => void {
    this.measure(panels);
    for (const panel of panels) this.charts.set(this.create(panel), panel);
    const shown = new AbortController();
    const zoomOut = ({ target }: Event) =>
      target instanceof Element && target.closest(".u-over") && this.zoom(this.span);
    this.container.addEventListener("dblclick", zoomOut, { signal: shown.signal });
    followPage(this.container, [...this.charts.keys()], shown.signal);
    return () => {
      shown.abort();
      for (const chart of this.charts.keys()) chart.destroy();
      this.container.replaceChildren();
    };
  }

  /** update redraws the panels after their data has changed. It keeps a zoom, and a selection that is under way. */
  update(span: Span): void {
    if ([...this.charts.keys()].some((chart) => chart.select.width > 0)) return;
    const view = this.view === this.span ? span : this.view;
    this.span = span;
    this.zoom(view);
  }

  /** measure makes all value axes as wide as the widest, so that the time axes line up. */
  private measure(panels: Panel[]): void {
    const lengths = panels.flatMap((panel) => {
      const [low, high] = this.range(panel);
      const step = 10 ** Math.floor(Math.log10((high - low) / 8));
      return this.ticks(panel, step).map((t) => t.text.length);
    });
    this.axisWidth = 12 + 7 * Math.max(...lengths, 4);
  }

  private range(panel: Panel): Span {
    const values = [...panel.values(this.view), ...(panel.top === undefined ? [] : [panel.top])];
    if (values.length === 0) return [0, 1];
    const [low, high] = [values.reduce((a, b) => Math.min(a, b)), values.reduce((a, b) => Math.max(a, b))];
    if (this.isLog(panel)) {
      const factor = (high / low) ** 0.08;
      return factor > 1 ? [low / factor, high * factor] : [low * 0.99, high * 1.01];
    }
    const margin = high * 0.08 - low * 0.08 || Math.abs(high) * 0.01 || 1;
    return [low - margin, panel.top ?? high + margin];
  }

  private isLog(panel: Panel): boolean {
    const values = this.logarithmic.has(panel) ? panel.values(this.view) : [];
    return values.length > 0 && values.every((v) => v > 0);
  }

  private logSwitch(panel: Panel): HTMLElement {
    const [label, box] = [document.createElement("label"), document.createElement("input")];
    box.type = "checkbox";
    box.addEventListener("change", () => {
      if (!this.logarithmic.delete(panel)) this.logarithmic.add(panel);
      this.zoom(this.view);
    });
    label.append(box, "Log scale");
    return label;
  }

  /** warp returns where a value lies on the panel's scale, which uPlot treats as linear. */
  private warp(panel: Panel): (value: number) => number {
    if (!this.isLog(panel)) return (v) => v;
    const [low, high] = this.range(panel);
    return (v) => (v > 0 ? low + ((high - low) * Math.log(v / low)) / Math.log(high / low) : low);
  }

  /** ticks returns the values to label, given their distance on a linear axis. */
  private ticks(panel: Panel, step: number): { value: number; text: string }[] {
    const [low, high] = this.range(panel);
    const tick = (value: number, digits: number) => ({ value, text: valueTick(value, digits) + (panel.unit ?? "") });
    if (!this.isLog(panel) || high < 5 * low) {
      const first = Math.ceil(low / step);
      return Array.from({ length: Math.floor(high / step) - first + 1 }, (_, n) => tick((first + n) * step, step));
    }
    const ticks = [];
    for (let power = 10 ** Math.floor(Math.log10(low)); power < high; power *= 10) {
      for (const multiple of high < 300 * low ? [1, 2, 5] : [1]) ticks.push(tick(multiple * power, power));
    }
    return ticks.filter(({ value }) => low <= value && value <= high);
  }

  private zoom(view: Span): void {
    this.view = view;
    this.measure([...this.charts.values()]);
    for (const [chart, panel] of this.charts) {
      const [min, max] = this.range(panel);
      chart.batch(() => {
        chart.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
        chart.setScale("x", { min: view[0], max: view[1] });
        chart.setScale("y", { min, max });
      });
      chart.redraw(false, true);
    }
  }

  private selected(chart: uPlot): void {
    const { left, width } = chart.select;
    if (width === 0) return;
    const [from, to] = [chart.posToVal(left, "x"), chart.posToVal(left + width, "x")];
    const view: Span = width > 3 && to - from > (this.daily ? 3 * day : 0.05) ? [from, to] : this.view;
    queueMicrotask(() => this.zoom(view)); // every chart reports the selection before any scale changes
  }

  private create(panel: Panel): uPlot {
    const { figure, readout } = addFigure(this.container, panel.label);
    readout.className = "readout";
    readout.before(...(panel.controls?.(() => this.zoom(this.view)) ?? []));
    if (panel.offersLog && panel.values(this.span).every((v) => v > 0)) readout.before(this.logSwitch(panel));
    const options: uPlot.Options = {
      width: this.container.clientWidth,
      height: panel.height,
      padding: [8, 8, 0, 0],
      legend: { show: false },
      cursor: { y: false, points: { show: false }, drag: { setScale: false }, sync: { key: "backtest" } },
      scales: { x: { time: true, range: () => this.view }, y: { range: () => this.range(panel) } },
      tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), "Etc/UTC"),
      axes: [
        {
          ...axis,
          size: 24,
          space: 80,
          values: (chart, ticks, _axis, _space, step) =>
            ticks.map((t) => (fits(chart, t) && !(this.daily && t % day) ? timeTick(t, step) : null)),
        },
        {
          ...axis,
          size: () => this.axisWidth,
          space: 26,
          splits: (_, _axis, _min, _max, step) =>
            this.ticks(panel, step)
              .map((t) => t.value)
              .map(this.warp(panel)),
          values: (_, _ticks, _axis, _space, step) => this.ticks(panel, step).map((t) => t.text),
        },
      ],
      series: [{}, { paths: () => null, points: { show: false } }],
      hooks: {
        draw: [(chart) => this.draw(chart, panel)],
        setSelect: [(chart) => this.selected(chart)],
        setCursor: [
          (chart) => {
            const left = chart.cursor.left ?? -1;
            const time = chart.posToVal(left, "x");
            readout.textContent = left < 0 ? "" : panel.describe(time, chart.posToVal(left + 1, "x") - time);
          },
        ],
      },
    };
    return new uPlot(options, [this.span, [0, 0]], figure);
  }

  private draw(chart: uPlot, panel: Panel): void {
    const { ctx, bbox } = chart;
    const x = (time: number) => chart.valToPos(time, "x", true);
    const warp = this.warp(panel);
    const y = (value: number) => chart.valToPos(warp(value), "y", true);
    ctx.save();
    ctx.beginPath();
    ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
    ctx.clip();
    ctx.fillStyle = colour("muted");
    if (this.folds.length * 8 * uPlot.pxRatio < bbox.width || this.view !== this.span) {
      for (const time of this.folds) {
        for (let top = bbox.top; top < bbox.top + bbox.height; top += 6 * uPlot.pxRatio) {
          ctx.fillRect(Math.round(x(time)), top, uPlot.pxRatio, 2 * uPlot.pxRatio);
        }
      }
    }
    panel.draw({ ctx, view: this.view, top: bbox.top, width: bbox.width, scale: uPlot.pxRatio, x, y });
    ctx.restore();
  }
}

/** fits reports whether a label at a time stays clear of the right edge. */
function fits(chart: uPlot, seconds: number): boolean {
  return chart.valToPos(seconds, "x") < chart.bbox.width / uPlot.pxRatio - 28;
}
