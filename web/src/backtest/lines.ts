// Panels of one or more lines.
import { colour } from "../charts";
import { timeText, valueText } from "./format";
import type { Canvas, Panel, Span } from "./stack";

/** Line holds points in time order. */
export interface Line {
  x: number[];
  y: number[];
}

export interface Series extends Line {
  name: string;
}

/** palette holds the colours of a panel's plots. */
export const palette = ["line", "warn", "good", "bad", "text", "muted"];

interface Styled extends Series {
  stroke: string;
  fill?: string;
  /** Decimal places under the cursor. */
  places?: number;
  unit?: string;
}

/** linePanel returns a panel of the lines that have points. If there are several, each can be hidden. */
export function linePanel(label: string, height: number, daily: boolean, series: Styled[]): Panel {
  const all = series.filter((s) => s.x.length > 0);
  const hidden = new Set<Styled>();
  const shown = () => all.filter((s) => !hidden.has(s));
  const toggle = (s: Styled, changed: () => void) => {
    const [label, box] = [document.createElement("label"), document.createElement("input")];
    box.type = "checkbox";
    box.checked = true;
    box.style.accentColor = label.style.color = `var(--${s.stroke})`;
    box.addEventListener("change", () => {
      if (!hidden.delete(s)) hidden.add(s);
      changed();
    });
    label.append(box, s.name);
    return label;
  };
  return {
    label: all.length === 1 && all[0]?.name && series.length === 1 ? `${label}/${all[0].name}` : label,
    height,
    controls: (changed) => (all.length > 1 ? all.map((s) => toggle(s, changed)) : []),
    values: (view) => shown().flatMap((s) => s.y.slice(...visible(s.x, view))),
    draw(canvas) {
      for (const s of shown().reverse()) drawLine(canvas, s);
    },
    describe(time) {
      const points = shown().map((s) => ({ s, n: nearest(s.x, time) }));
      const values = points.map(({ s, n }) => valueText(s.y[n] ?? 0, s.places) + (s.unit ?? ""));
      return [...values, timeText(points[0]?.s.x[points[0].n] ?? time, daily)].join(" · ");
    },
  };
}

/** firstFrom returns the index of the first of the sorted times that is not before time. */
export function firstFrom(times: number[], time: number): number {
  let [low, high] = [0, times.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((times[middle] ?? 0) < time) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** nearest returns the index of the sorted time that is nearest to time. */
export function nearest(times: number[], time: number): number {
  const n = firstFrom(times, time);
  return n > 0 && time - (times[n - 1] ?? 0) < (times[n] ?? Infinity) - time ? n - 1 : n;
}

/** visible returns the limits of the points in view, with one more on each side. */
function visible(times: number[], [from, to]: Span): [start: number, end: number] {
  return [Math.max(firstFrom(times, from) - 1, 0), Math.min(firstFrom(times, to) + 1, times.length)];
}

function drawLine({ ctx, view, scale, x, y }: Canvas, s: Styled): void {
  const [start, end] = visible(s.x, view);
  const at = (n: number) => [x(s.x[n] ?? 0), y(s.y[n] ?? 0)] as const;
  const path = new Path2D();
  for (let n = start; n < end; n++) path.lineTo(...at(n));
  if (s.x.length === 1) path.arc(...at(0), 2 * scale, 0, 2 * Math.PI);
  ctx.strokeStyle = colour(s.stroke);
  ctx.lineWidth = (s.stroke === "muted" ? 1 : 1.5) * scale;
  ctx.lineJoin = "round";
  ctx.stroke(path);
  if (s.fill) {
    const base = Math.min(Math.max(y(0), 0), ctx.canvas.height);
    path.lineTo(at(end - 1)[0], base);
    path.lineTo(at(start)[0], base);
    ctx.fillStyle = colour(s.fill);
    ctx.fill(path);
  }
}
