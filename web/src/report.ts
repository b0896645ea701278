// Entry point of the offline reports. Package report renders everything except the charts.
import { drawBacktest } from "./backtest";
import { drawTimeline } from "./charts";
import { makeSortable, shade } from "./tables";

for (const [kind, draw] of Object.entries({ timeline: drawTimeline, backtest: drawBacktest })) {
  for (const data of document.querySelectorAll(`script.${kind}`)) {
    const container = document.createElement("div");
    data.after(container);
    draw(container, JSON.parse(data.textContent));
  }
}
for (const table of document.querySelectorAll<HTMLTableElement>("table.records")) {
  (table.classList.contains("heat") ? shade : makeSortable)(table);
}
