// Every account and node of the cluster, whichever node serves the page.
import { query } from "../api";
import { amount, count, duration, none, time, words } from "../format";
import { Legend, useMeaning } from "../reasons";
import type { Firm, FirmAccount, FirmNode } from "../types";
import { Badge, Card, Figures, Loaded, Mode, Profit, Table, type Tone, type View } from "../ui";
import { dayPnL, PnLCard } from "./pnl";
import { Targets, targetAlarms } from "./targets";

export const firm: View = {
  title: "Firm",
  watch: () => ({}),
  Body: (view) => (
    <Loaded value={view.firm}>
      {(f) => (
        <>
          <FirmSummary firm={f} />
          <Card title="Accounts">
            <Accounts firm={f} />
            <Legend kind="gate" codes={f.accounts.map((a) => a.reason)} />
          </Card>
          <Unprotected firm={f} />
          <Targets firm={f} />
          <div class="columns">
            <PnLCard view={view} />
            <Card title="Nodes">
              <Nodes firm={f} />
            </Card>
          </div>
          <Refusals firm={f} />
        </>
      )}
    </Loaded>
  ),
};

/** alarmsShown limits the banners of one kind, so that a large outage does not hide the page. */
const alarmsShown = 3;

/** These alerts have a banner of their own. */
const shownOtherwise = [
  "FailshutWrongAccount",
  "FailshutKeyRefused",
  "FailshutBanned",
  "FailshutConnectionLimit",
  "NodeDown",
  "FailshutAccountUntraded",
  "FailshutOrdersRefused",
  "FailshutUnprotectedPosition",
];

/** FirmAlarms names, above every view, what the serving node's own state does not show. */
export function FirmAlarms({ firm }: { firm: Firm | Error | undefined }) {
  const meaning = useMeaning("target");
  if (!firm) return null;
  if (firm instanceof Error) return <p class="warning">The state of the other nodes is unknown. {firm.message}</p>;
  const lost = (state: FirmAccount["state"], verb: string) =>
    firm.accounts
      .filter((a) => a.state === state)
      .map((a) => `Account ${a.account} ${verb}${a.since ? ` since ${time(a.since)}` : ""}: ${a.detail}.`);
  const refused = firm.accounts.flatMap((a) =>
    a.refusals
      .filter((r) => r.all_refused)
      .map(
        (r) => `The last ${count(r.in_a_row)} orders of ${r.strategy} in ${a.account} were refused: ${r.last_code}.`,
      ),
  );
  const unprotected = firm.accounts
    .filter((a) => a.unprotected.length > 0)
    .map((a) => `Account ${a.account} holds a position without its stop-loss.`);
  const unreachable = firm.nodes.filter((n) => !n.reachable).map((n) => `Node ${n.id} cannot be reached.`);
  const firing = (severity: string, label: string) =>
    firm.firing
      .filter((a) => a.severity === severity && !shownOtherwise.includes(a.name))
      .map((a) => `${label}: ${a.summary}.`);
  const kinds: [classes: string, texts: string[], more?: string][] = [
    ["banner alarm", lost("untraded", "is NOT TRADED")],
    ["banner", lost("unknown", "has not been heard of")],
    ["banner", unprotected],
    ["banner", targetAlarms(firm, meaning)],
    ["banner", refused],
    ["banner", firing("page", "Page"), "#slo"],
    ["warning", unreachable],
    ["warning", firing("ticket", "Ticket"), "#slo"],
  ];
  return kinds.map(
    ([classes, texts, more = "#firm"], kind) =>
      texts.length > 0 && (
        <p key={kind} role="alert" class={classes}>
          {texts.slice(0, alarmsShown).map((text) => (
            <span key={text} class="line">
              {text}
            </span>
          ))}
          {texts.length > alarmsShown && <a href={more}>{count(texts.length - alarmsShown)} more</a>}
        </p>
      ),
  );
}

export function FirmSummary({ firm }: { firm: Firm }) {
  const share = <T,>(all: T[], good: (x: T) => boolean, tone: Tone) => (
    <span class={all.every(good) ? "" : tone}>{`${count(all.filter(good).length)} of ${count(all.length)}`}</span>
  );
  const backed = firm.accounts.filter((a) => a.standbys.length > 0);
  const orders = firm.accounts.reduce((n, a) => n + (a.live_orders ?? 0), 0);
  const untraded = firm.accounts.some((a) => a.state === "untraded");
  return (
    <Figures
      items={[
        ["Accounts trading", share(firm.accounts, (a) => a.state === "trading", untraded ? "bad" : "warn")],
        ["Standby in sync", backed.length ? share(backed, (a) => a.standbys.some(ready), "warn") : none],
        ["Nodes reachable", share(firm.nodes, (n) => n.reachable, "bad")],
        ["Day PnL", <Profit key="pnl" value={dayPnL(firm)} />],
        ["Open orders", firm.complete ? count(orders) : <span class="warn">{count(orders)} or more</span>],
      ]}
    />
  );
}

type Standby = FirmAccount["standbys"][number];

const ready = (s: Standby) => s.usable && s.in_sync;

function Standbys({ account }: { account: FirmAccount }) {
  if (account.standbys.length === 0) return <span class="note">none</span>;
  return account.standbys.map((s) => (
    <span key={s.node} class="line" title={s.detail}>
      <Badge tone={ready(s) ? "good" : s.usable ? "warn" : "bad"}>
        {s.node} {ready(s) ? "in sync" : s.usable ? "not in sync" : "down"}
      </Badge>
      {s.usable && s.lag_ms !== null && (
        <span class="note wide"> lag {s.lag_ms ? duration(s.lag_ms * 1e6) : "0 ms"}</span>
      )}
    </span>
  ));
}

function AccountState({ account: a }: { account: FirmAccount }) {
  if (a.state === "untraded") return <span class="badge alarm">NOT TRADED</span>;
  if (a.state === "unknown") return <Badge tone="warn">unknown</Badge>;
  return (
    <>
      {a.mode ? <Mode mode={a.mode} /> : <Badge tone={a.state === "trading" ? "good" : "warn"}>{a.state}</Badge>}
      {a.reason && <span class="note line">{words(a.reason.toLowerCase())}</span>}
    </>
  );
}

function Positions({ account: a }: { account: FirmAccount }) {
  if (!a.reported) return <span class="warn">unknown</span>;
  const held = a.positions.filter((p) => Number(p.qty) !== 0);
  if (held.length === 0) return <span class="note">flat</span>;
  if (held.length > 3) return <>{count(held.length)} instruments</>;
  return <>{held.map((p) => `${amount(p.qty)} ${p.symbol}`).join(", ")}</>;
}

const urgency = ["untraded", "unknown", "restricted", "trading"];

function Accounts({ firm }: { firm: Firm }) {
  const down = new Set(firm.nodes.filter((n) => !n.reachable).map((n) => n.id));
  const owner = (a: FirmAccount) => (down.has(a.owner) ? <span class="bad">{a.owner}, down</span> : a.owner || none);
  const name = (a: FirmAccount) => (
    <>
      {a.account} <span class="note narrow">on {owner(a)}</span>
      <span class="narrow">
        <Positions account={a} />
      </span>
    </>
  );
  const orders = (a: FirmAccount) =>
    a.live_orders === null ? (
      <span class="warn">unknown</span>
    ) : (
      <a
        href={`#orders?${query({ account: a.account, open: "true" })}`}
        aria-label={`${a.live_orders} open orders of ${a.account}`}
      >
        {count(a.live_orders)}
      </a>
    );
  return (
    <Table
      rows={[...firm.accounts].sort((a, b) => urgency.indexOf(a.state) - urgency.indexOf(b.state))}
      id={(a) => a.account}
      page={25}
      empty="The cluster has no account."
      columns={[
        ["Account", name],
        ["Mode", (a) => <AccountState account={a} />],
        ["Owner", owner, "wide"],
        ["Standbys", (a) => <Standbys account={a} />, "standbys"],
        ["Positions", (a) => <Positions account={a} />, "wide"],
        ["Open orders", orders, "number wide"],
        ["Day PnL", (a) => <Profit value={a.day_pnl} />, "number"],
      ]}
    />
  );
}

function Unprotected({ firm }: { firm: Firm }) {
  const rows = firm.accounts.flatMap(({ account, unprotected }) => unprotected.map((u) => ({ ...u, account })));
  if (rows.length === 0) return null;
  return (
    <Card title="Positions without a stop-loss">
      <Table
        rows={rows}
        id={(u) => `${u.account}/${u.strategy}/${u.symbol}`}
        page={10}
        empty=""
        columns={[
          ["Account", (u) => u.account],
          ["Strategy", (u) => u.strategy, "wide"],
          ["Position", (u) => <span class="bad">{`${amount(u.qty)} ${u.symbol}`}</span>],
          ["Since", (u) => time(u.since), "wide"],
          ["Cause", (u) => u.detail, "text"],
        ]}
      />
    </Card>
  );
}

/** duties describes the accounts that a node trades or could take over. */
export function duties({ owns = [], standby_for = [] }: { owns?: string[]; standby_for?: string[] }): string {
  const list = (names: string[]) => (names.length > 4 ? `${count(names.length)} accounts` : names.join(", "));
  const parts = [owns.length > 0 && `owns ${list(owns)}`, standby_for.length > 0 && `standby for ${list(standby_for)}`];
  return parts.filter(Boolean).join("; ") || none;
}

function Nodes({ firm }: { firm: Firm }) {
  const state = (n: FirmNode) => (
    <>
      <Badge tone={!n.reachable ? "bad" : n.detail ? "warn" : "good"}>
        {!n.reachable ? "unreachable" : n.detail ? "no report" : n.leader ? "leader" : "up"}
      </Badge>
      {n.last_seen_at && <span class="note line">last seen {time(n.last_seen_at)}</span>}
    </>
  );
  return (
    <>
      {!firm.leader && firm.nodes.length > 1 && <p class="bad">The cluster has no leader.</p>}
      <Table
        rows={firm.nodes}
        id={(n) => n.id}
        empty="Raft has not started."
        columns={[
          ["Node", (n) => (n.id === firm.node ? `${n.id} (this node)` : n.id)],
          ["State", state],
          ["Accounts", duties, "wrap"],
        ]}
      />
      {firm.nodes.map(
        (n) =>
          n.reachable &&
          n.detail && (
            <p key={n.id} class="warn">
              {n.detail}
            </p>
          ),
      )}
    </>
  );
}

function Refusals({ firm }: { firm: Firm }) {
  const rows = firm.accounts
    .flatMap(({ account, refusals }) =>
      refusals.flatMap((r) =>
        Object.entries(r.by_code).map(([code, n]) => ({ ...r, account, code, n, last: code === r.last_code })),
      ),
    )
    .sort((a, b) => Number(b.all_refused) - Number(a.all_refused) || b.n - a.n);
  return (
    <Card title="Refused orders">
      <p class="note">
        Since each account's owner started{firm.complete ? "" : ", without the accounts that gave no report"}.
      </p>
      <Table
        rows={rows}
        id={(r) => `${r.account}/${r.strategy}/${r.code}`}
        page={10}
        empty="No order was refused."
        columns={[
          ["Reason", (r) => <code class={r.all_refused && r.last ? "bad" : ""}>{r.code}</code>, "text"],
          ["Account", (r) => r.account, "wide"],
          ["Strategy", (r) => r.strategy],
          ["Orders", (r) => count(r.n), "number"],
          ["Latest", (r) => (r.last ? time(r.last_at) : none), "number wide"],
        ]}
      />
      <Legend kind="order" codes={rows.map((r) => r.code)} />
    </Card>
  );
}
