// Entry point of the offline reports. Package report renders everything except the charts.
import { drawTimeline } from "./charts";

for (const data of document.querySelectorAll("script.timeline")) {
  const container = document.createElement("div");
  data.after(container);
  drawTimeline(container, JSON.parse(data.textContent));
}
