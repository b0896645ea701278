// The strategies' targets that are waiting or have ended unreached.
import { amount, count, none, percent, time } from "../format";
import { Legend } from "../reasons";
import type { Firm, Target } from "../types";
import { Card, Table } from "../ui";

type List = "waiting" | "unreached";

const rowsOf = (firm: Firm, list: List) =>
  firm.accounts
    .flatMap(({ account, targets }) => (targets?.[list] ?? []).map((t) => ({ ...t, account })))
    .sort((a, b) => Number(b.alert) - Number(a.alert));

/** targetAlarms describes the exits and hedges that raise an alert. */
export function targetAlarms(firm: Firm, meaning: (code: string) => string): string[] {
  const texts = (list: List, what: string) =>
    rowsOf(firm, list)
      .filter((t) => t.alert && t.kind !== "entry")
      .map((t) => `The ${t.kind} of ${t.strategy} in ${t.symbol} ${what}: ${meaning(t.reason)}.`);
  return [...texts("unreached", "ended unreached"), ...texts("waiting", "is still waiting")];
}

/** Targets lists those of one strategy, or else of all. */
export function Targets({ firm, strategy }: { firm: Firm; strategy?: string }) {
  const omitted = firm.accounts.reduce((n, a) => n + (a.targets?.omitted ?? 0), 0);
  const card = (title: string, list: List, last: string, when: (t: Target) => string | undefined) => {
    const rows = rowsOf(firm, list).filter((t) => !strategy || t.strategy === strategy);
    if (rows.length === 0) return null;
    return (
      <Card title={title}>
        <Table
          rows={rows}
          id={(t) => `${t.account}/${t.strategy}/${t.symbol}/${t.kind}`}
          page={10}
          empty=""
          columns={[
            ["Account", (t) => t.account, "wide"],
            ["Strategy", (t) => t.strategy, "wide"],
            ["Symbol", (t) => t.symbol],
            ["Kind", (t) => t.kind, "wide"],
            ["Target", (t) => (t.weight ? percent(t.weight) : amount(t.target)), "number wide"],
            ["Remainder", (t) => (t.weight ? none : amount(t.remainder)), "number"],
            ["Reason", (t) => <code class={t.alert ? "bad" : ""}>{t.reason}</code>, "text"],
            [last, (t) => time(when(t)), "number"],
          ]}
        />
        <Legend kind="target" codes={rows.map((t) => t.reason)} />
      </Card>
    );
  };
  return (
    <>
      {card("Waiting targets", "waiting", "Deadline", (t) => t.deadline)}
      {card("Unreached targets", "unreached", "Ended", (t) => t.ended_at)}
      {omitted > 0 && (
        <p class="note">
          {count(omitted)} more targets are in <code>failshut status --output json</code>.
        </p>
      )}
    </>
  );
}
