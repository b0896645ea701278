import { count, duration, none } from "../format";
import type { Load } from "../types";
import type { Column } from "../ui";

/** loadColumns show a strategy's lag and its dropped events. */
export const loadColumns: Column<Load>[] = [
  ["Lag", (s) => <Lag load={s} />, "number"],
  ["Dropped", (s) => <span class={s.dropped_events ? "warn" : ""}>{count(s.dropped_events)}</span>, "number wide"],
];

export function Lag({ load }: { load: Load }) {
  return <span class={load.overloaded ? "bad" : ""}>{lag(load.lag_ms)}</span>;
}

function lag(ms: number | undefined): string {
  if (ms === undefined) return none;
  return ms === 0 ? "0 ms" : duration(ms * 1e6);
}
