// Components that the views share.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { isProblem, query, usePolled } from "./api";
import { count, money } from "./format";
import type { Firm, Gate, Problem, Role, WatchEvent } from "./types";

export type Tone = "good" | "warn" | "bad" | "plain";

/** ViewProps is what every view receives. */
export interface ViewProps {
  /** The gate state, unless it is unknown. */
  gate?: Gate;
  /** All accounts and nodes. It is undefined while it loads and while the state is unknown. */
  firm?: Firm | Error;
  /** The watched endpoints. It is empty while they load and while the state is unknown. */
  parts: WatchEvent["parts"];
  /** The query parameters in the page's address. */
  params: Record<string, string>;
  setParams(changes: Record<string, string>): void;
  who: string;
  may(role: Role): boolean;
  demo: boolean;
  /** act opens a dialog. */
  act(dialog: ComponentChildren): void;
}

export interface View {
  title: string;
  /** watch returns the query string of each endpoint that the view needs. */
  watch(params: Record<string, string>): { [Name in keyof ViewProps["parts"]]: string };
  Body(props: ViewProps): ComponentChildren;
}

/** useLive polls an endpoint that waits for other nodes. Like a watched one, it has no value while the state is unknown. */
export function useLive<T>(view: ViewProps, path: string, everyMs = 1000): T | Error | undefined {
  const value = usePolled<T>(view.who ? path : "", everyMs);
  return view.gate && value;
}

/** onNode labels a figure that covers only the node that serves the page. */
export const onNode = (label: string, view: ViewProps) => `${label} on ${view.gate?.node ?? "this node"}`;

/** Missing says why some members are left out. */
export function Missing({ why = [] }: { why?: string[] }) {
  return why.map((text) => (
    <p key={text} class="warn">
      Not included: {text}
    </p>
  ));
}

export function Card(props: { title: string; actions?: ComponentChildren; children: ComponentChildren }) {
  return (
    <section class="card">
      <div class="card-head">
        <h2>{props.title}</h2>
        {props.actions}
      </div>
      {props.children}
    </section>
  );
}

/** Loaded renders value once it has arrived, or its error. */
export function Loaded<T>(props: { value: T | Problem | Error | undefined; children(value: T): ComponentChildren }) {
  const { value } = props;
  if (value === undefined) return <p class="note">No current data.</p>;
  if (value instanceof Error || isProblem(value)) return <p class="warn">{value.message}</p>;
  return <>{props.children(value)}</>;
}

export function Badge({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

/** State is a badge that is green only for the given healthy value. */
export function State({ value, good }: { value: string; good: string }) {
  return <Badge tone={value === good ? "good" : "warn"}>{value}</Badge>;
}

export function modeTone(mode: string): Tone {
  return mode === "OPEN" ? "good" : mode === "REDUCE_ONLY" ? "warn" : "bad";
}

export function Mode({ mode }: { mode: string }) {
  return <Badge tone={modeTone(mode)}>{mode}</Badge>;
}

/** Profit shows an amount in the given currency, or else in the base currency. */
export function Profit({ value, currency }: { value: string | null; currency?: string }) {
  const tone = value === null || Number(value) === 0 ? "" : value.startsWith("-") ? "bad" : "good";
  return (
    <span class={tone} title={value ?? undefined}>
      {value === null ? "unknown" : money(value, currency)}
    </span>
  );
}

/** Meter shows a share as a bar beside its text. */
export function Meter({ ratio, children }: { ratio: number; children: ComponentChildren }) {
  const tone = ratio >= 0.9 ? "bad" : ratio >= 0.7 ? "warn" : "";
  return (
    <span class="meter">
      <span class="track">
        <span class={`fill ${tone}`} style={{ width: `${100 * Math.min(Math.max(ratio, 0), 1)}%` }} />
      </span>
      <span>{children}</span>
    </span>
  );
}

export function Figures({ items }: { items: [label: string, value: ComponentChildren][] }) {
  return (
    <dl class="figures">
      {items.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Column is a heading, a cell renderer and the cell's classes: "number" aligns right, and "wide" hides on phones. */
export type Column<Row> = [label: string, cell: (row: Row) => ComponentChildren, classes?: string];

/** Table shows rows, a page at a time. id must be stable, so that an update cannot put another row under a click. */
export function Table<Row>(props: {
  rows: Row[];
  columns: Column<Row>[];
  id(row: Row): string;
  empty: string;
  page?: number;
}) {
  const { rows, columns, page = 100 } = props;
  const [wanted, setOffset] = useState(0);
  const offset = wanted < rows.length ? wanted : 0;
  if (rows.length === 0) return <p class="note">{props.empty}</p>;
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a region that scrolls must be reachable by keyboard */}
      <div class="scroll" tabIndex={0}>
        <table>
          <thead>
            <tr>
              {columns.map(([label, , classes]) => (
                <th key={label} scope="col" class={classes}>
                  {label}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(offset, offset + page).map((row) => (
              <tr key={props.id(row)}>
                {columns.map(([label, cell, classes]) => (
                  <td key={label} class={classes}>
                    {cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <Pager offset={offset} page={page} total={rows.length} move={setOffset} />
    </>
  );
}

export function Pager({
  offset,
  page,
  total,
  move,
}: {
  offset: number;
  page: number;
  total: number;
  move(to: number): void;
}) {
  if (offset === 0 && total <= page) return null;
  return (
    <p class="controls">
      <button type="button" disabled={offset === 0} onClick={() => move(Math.max(offset - page, 0))}>
        Previous
      </button>
      <button type="button" disabled={offset + page >= total} onClick={() => move(offset + page)}>
        Next
      </button>
      <span class="note">
        {count(Math.min(offset + 1, total))} to {count(Math.min(offset + page, total))} of {count(total)}
      </span>
    </p>
  );
}

/** Older pages through a list that the API continues with the parameter after. */
export function Older({ next, params, setParams }: { next?: string | null } & Pick<ViewProps, "params" | "setParams">) {
  if (!next && !params.after) return null;
  return (
    <p class="controls">
      <button type="button" disabled={!params.after} onClick={() => setParams({ after: "" })}>
        Newest
      </button>
      <button type="button" disabled={!next} onClick={() => setParams({ after: next ?? "" })}>
        Older
      </button>
    </p>
  );
}

type FilterProps = { name: string; label: string } & Pick<ViewProps, "params" | "setParams">;

/** Filter edits one parameter of the page's address, and returns to the first page. */
export function Filter({ name, label, params, setParams }: FilterProps) {
  const change = (value: string) => setParams({ [name]: value, offset: "", after: "" });
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={params[name] ?? ""}
      onInput={(e) => change(e.currentTarget.value)}
    />
  );
}

export function Toggle({ name, label, params, setParams }: FilterProps) {
  const change = (on: boolean) => setParams({ [name]: on ? "true" : "", offset: "", after: "" });
  return (
    <label class="toggle">
      <input type="checkbox" checked={!!params[name]} onChange={(e) => change(e.currentTarget.checked)} /> {label}
    </label>
  );
}

/** Incomplete warns about accounts whose orders could not all be read. */
export function Incomplete({ accounts }: { accounts: { account: string; whole: boolean; why: string | null }[] }) {
  return accounts
    .filter((a) => !a.whole)
    .map((a) => (
      <p key={a.account} class="warn">
        The data of account {a.account} is incomplete: {a.why}
      </p>
    ));
}

/** mayStop reports whether the operator may stop a strategy or cancel an order. */
export const mayStop = (view: ViewProps) => view.may("trader") || view.may("risk") || view.may("admin");

/** Action is a small button that opens its child, a dialog. Its accessible name is verb followed by of. */
export function Action(props: {
  view: ViewProps;
  verb: string;
  of: string;
  allowed: boolean;
  children: ComponentChildren;
}) {
  return (
    <button
      type="button"
      class="small"
      aria-label={`${props.verb} ${props.of}`}
      disabled={!props.allowed}
      onClick={() => props.view.act(props.children)}
    >
      {props.verb}
    </button>
  );
}

export function StrategyLink({ name }: { name: string }) {
  return <a href={`#strategies?${query({ strategy: name })}`}>{name}</a>;
}
