// Sorting and shading for the tables of a backtest report.

function numberIn(cell: Element | undefined): number {
  return Number.parseFloat(cell?.textContent.replaceAll(/^estimated |,/g, "") ?? "");
}

/** shade colours each month by the sign and the relative size of its return. */
export function shade(table: HTMLTableElement): void {
  const cells = [...table.querySelectorAll<HTMLElement>("td:not(:first-child, :last-child)")];
  const largest = Math.max(...cells.map((cell) => Math.abs(numberIn(cell)) || 0));
  for (const cell of cells) {
    const value = numberIn(cell);
    const share = Math.round(5 + (30 * Math.abs(value)) / largest);
    if (value)
      cell.style.background = `color-mix(in srgb, var(--${value > 0 ? "good" : "bad"}) ${share}%, transparent)`;
  }
}

/** makeSortable turns the column headings into buttons that sort the rows. */
export function makeSortable(table: HTMLTableElement): void {
  const [body, headings] = [table.tBodies[0], [...table.querySelectorAll("th")]];
  if (!body || body.rows.length < 2) return;
  const collator = new Intl.Collator("en", { numeric: true });
  for (const [column, heading] of headings.entries()) {
    const button = document.createElement("button");
    button.append(...heading.childNodes);
    heading.append(button);
    const isText = column === 0 || heading.classList.contains("text");
    button.addEventListener("click", () => {
      const sign = heading.ariaSort === "ascending" || (!heading.ariaSort && !isText) ? -1 : 1;
      for (const other of headings) other.ariaSort = null;
      heading.ariaSort = sign > 0 ? "ascending" : "descending";
      const rows = [...body.rows].map((row) => {
        return { row, text: row.cells[column]?.textContent ?? "", value: numberIn(row.cells[column]) };
      });
      rows.sort((a, b) => {
        if (isText) return sign * collator.compare(a.text, b.text);
        return Number(Number.isNaN(a.value)) - Number(Number.isNaN(b.value)) || sign * (a.value - b.value) || 0;
      });
      body.replaceChildren(...rows.map(({ row }) => row));
    });
  }
}
