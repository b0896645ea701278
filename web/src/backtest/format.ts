// Labels of times and values. Times are Unix seconds, shown as in UTC.

const day = 86400;

function iso(seconds: number): string {
  return new Date(Math.round(seconds * 1000)).toISOString();
}

export function timeText(seconds: number, daily: boolean): string {
  const text = iso(seconds);
  return daily ? text.slice(0, 10) : text.replace("T", " ").replace(/(\.000)?Z$/, "");
}

/** valueText keeps the given decimal places, or else nine significant digits. */
export function valueText(value: number, places?: number): string {
  const digits = { minimumFractionDigits: places, maximumFractionDigits: places };
  return (value || 0).toLocaleString("en", places === undefined ? { maximumSignificantDigits: 9 } : digits);
}

export function timeTick(seconds: number, step: number): string {
  const text = iso(seconds);
  if (step >= 360 * day) return text.slice(0, 4);
  if (step >= 28 * day) return text.slice(0, 7);
  if (seconds % day === 0) return text.slice(0, 10);
  return text.slice(11, step >= 60 ? 16 : step >= 1 ? 19 : 23);
}

/** valueTick shows the digits in which neighbouring ticks differ. */
export function valueTick(value: number, step: number): string {
  if (step >= 1e5) return value.toLocaleString("en", { notation: "compact", maximumSignificantDigits: 6 });
  const places = step.toFixed(10).replace(/0+$/, "").split(".")[1]?.length ?? 0;
  return (value || 0).toLocaleString("en", { minimumFractionDigits: places, maximumFractionDigits: places });
}
