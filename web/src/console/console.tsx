// The console's frame: navigation, gate state, kill switch and sign-in.
import { type ComponentChildren, Fragment, render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { query, request, useFetched, usePolled } from "./api";
import { Notice, SignInDialog, TripDialog } from "./dialogs";
import { Reasons, type ReasonTable } from "./reasons";
import { useStream } from "./stream";
import type { Firm, Gate, Role } from "./types";
import { modeTone, type View, type ViewProps } from "./ui";
import { ApprovalsCard } from "./views/approvals";
import { audit } from "./views/audit";
import { cluster } from "./views/cluster";
import { Conditions } from "./views/conditions";
import { feeds } from "./views/feeds";
import { FirmAlarms, firm } from "./views/firm";
import { orders } from "./views/orders";
import { overview } from "./views/overview";
import { slo } from "./views/slo";
import { strategies } from "./views/strategies";
import { tree } from "./views/tree";

const views = new Map<string, View>(
  Object.entries({ overview, firm, strategies, tree, orders, feeds, cluster, slo, audit }),
);

/** useRoute reads an address of the form #view?name=value. */
function useRoute() {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => addEventListener("hashchange", () => setHash(location.hash)), []);
  const [wanted = "", search] = hash.slice(1).split("?");
  const name = views.has(wanted) ? wanted : "overview";
  const params = Object.fromEntries(new URLSearchParams(search));
  const setParams = (changes: Record<string, string>) => {
    history.replaceState(null, "", `#${name}?${query({ ...params, ...changes })}`);
    setHash(location.hash);
  };
  return { name, params, setParams };
}

/** modeOf never returns OPEN unless the node says that it may send orders now. */
function modeOf(gate: Gate | undefined): string {
  if (!gate) return "UNKNOWN";
  if (gate.standby) return "STANDBY";
  return gate.mode === "OPEN" && !gate.open ? "CLOSED" : gate.mode;
}

function toneOf(gate: Gate | undefined): string {
  if (!gate) return "unknown";
  if (gate.standby) return gate.standby.healthy && gate.standby.trading ? "plain" : "warn";
  return modeTone(modeOf(gate));
}

function App() {
  const { name, params, setParams } = useRoute();
  const view = views.get(name) ?? overview;
  const [session, setSession] = useState(0);
  const stream = useStream(new URLSearchParams({ ...view.watch(params), operators: "" }).toString(), session);
  const [dialog, setDialog] = useState<{ key: number; body?: ComponentChildren }>({ key: 0 });
  const act = (body: ComponentChildren) => setDialog(({ key }) => ({ key: key + 1, body }));

  const { last, current } = stream;
  const may = (role: Role) => last?.roles.includes(role) ?? false;
  const signedIn = !!last && last.who !== "anonymous";
  const mayTrip = may("trader") || may("risk") || may("admin");
  const reconnect = () => setSession((n) => n + 1);
  const signIn = () => act(<SignInDialog demo={!!last?.demo} done={reconnect} />);
  const signOut = () =>
    request("/console/logout", { method: "POST" }).then(reconnect, (error) => act(<Notice error={error} />));
  const trip = () => act(<TripDialog scopes={last?.gate.scopes.map((s) => s.scope) ?? []} />);

  const mode = modeOf(current?.gate);
  const stops = current?.gate.latches.length ?? 0;
  const firmState = usePolled<Firm>(last ? "/api/v1/firm" : "", 1000);
  // Reading it again after each reconnect covers a failed request and an upgraded node.
  const reasons = useFetched<ReasonTable>("/console/reasons.json", !!current);
  const props: ViewProps = {
    gate: current?.gate,
    firm: current && firmState,
    parts: (stream.complete && current?.parts) || {},
    who: last?.who ?? "",
    demo: !!last?.demo,
    ...{ params, setParams, may, act },
  };
  const untraded = !(props.firm instanceof Error) && props.firm?.accounts.some((a) => a.state === "untraded");
  const conditions = (props.firm instanceof Error ? undefined : props.firm)?.conditions ?? props.gate?.conditions;
  document.title = `${untraded ? "NOT TRADED · " : ""}${mode} · ${last?.gate.node ?? "Failshut"} · ${view.title}`;
  return (
    <Reasons.Provider value={reasons instanceof Error ? undefined : reasons}>
      <header>
        <div class="bar">
          <span class="brand">
            <span class="wide">Failshut</span> <span class="note">{last?.gate.node}</span>
          </span>
          <span role="status" class={`gate ${toneOf(current?.gate)}`}>
            {mode}
            {(mode === "OPEN" || mode === "STANDBY") && stops > 0 && `, ${stops} stopped`}
          </span>
          <span class="account">
            {signedIn && <span class="note">{mayTrip ? last.who : `${last.who} (read-only)`}</span>}
            <button type="button" onClick={signedIn ? signOut : signIn}>
              {signedIn ? "Sign out" : "Sign in"}
            </button>
          </span>
          <button type="button" class="danger" disabled={signedIn && !mayTrip} onClick={signedIn ? trip : signIn}>
            Kill switch
          </button>
        </div>
        <nav aria-label="Views">
          {[...views].map(([id, { title }]) => (
            <a key={id} href={`#${id}`} aria-current={id === name ? "page" : undefined}>
              {title}
            </a>
          ))}
        </nav>
      </header>
      <main>
        <h1 class="hidden">{view.title}</h1>
        {stream.denied && <p class="banner">Sign in to see this node.</p>}
        {last && !current && (
          <p role="alert" class="banner">
            The state is unknown: there has been no update from the node for 3 seconds. It may still be trading. The
            page keeps trying to reconnect.
          </p>
        )}
        <Conditions conditions={conditions ?? []} />
        <FirmAlarms firm={props.firm} />
        <ApprovalsCard view={props} />
        {!stream.denied && <view.Body key={name} {...props} />}
      </main>
      <footer class="note">Times are UTC.</footer>
      <Fragment key={dialog.key}>{dialog.body}</Fragment>
    </Reasons.Provider>
  );
}

const root = document.getElementById("app");
if (root) render(<App />, root);
