// The dialogs that change something on the node.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { forgetRequests, post, request } from "./api";
import { amount, span } from "./format";
import type { Approval } from "./types";

type Fields = Record<string, string>;

/** Dialog is a modal form. submit returns the text to show afterwards, or nothing to close the dialog. */
function Dialog(props: {
  title: string;
  verb: string;
  danger?: boolean;
  submit(fields: Fields): Promise<string | undefined>;
  children: ComponentChildren;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [state, setState] = useState<{ busy?: true; error?: string; result?: string }>({});
  useLayoutEffect(() => {
    forgetRequests();
    dialog.current?.showModal();
  }, []);
  const close = () => dialog.current?.close();
  const submit = (e: SubmitEvent) => {
    e.preventDefault();
    const fields = Object.fromEntries(new FormData(e.target as HTMLFormElement, e.submitter)) as Fields;
    setState({ busy: true });
    props.submit(fields).then(
      (result) => (result ? setState({ result }) : close()),
      (error: Error) => setState({ error: error.message }),
    );
  };
  return (
    <dialog ref={dialog} aria-labelledby="dialog-title">
      <h2 id="dialog-title">{props.title}</h2>
      <form onSubmit={submit}>
        {!state.result && props.children}
        <p role="alert" class={state.error ? "bad" : ""}>
          {state.error ?? state.result}
        </p>
        <p class="controls end">
          <button type="button" onClick={close}>
            {state.result ? "Close" : "Cancel"}
          </button>
          {!state.result && (
            <button type="submit" class={props.danger ? "danger" : "primary"} disabled={state.busy}>
              {props.verb}
            </button>
          )}
        </p>
      </form>
    </dialog>
  );
}

function Reason() {
  return (
    <label>
      Reason, for the audit log
      <input name="reason" required autofocus autocomplete="off" />
    </label>
  );
}

function Scope({ scopes, initial = "*/*/*" }: { scopes: string[]; initial?: string }) {
  return (
    <label>
      Scope, as account/strategy/instrument
      <input name="scope" required defaultValue={initial} list="scopes" autocomplete="off" />
      <datalist id="scopes">
        {scopes.map((scope) => (
          <option key={scope} value={scope} />
        ))}
      </datalist>
    </label>
  );
}

export function TripDialog({ scopes }: { scopes: string[] }) {
  const submit = async (fields: Fields) => {
    type Progress = { state: string; acked_at: string | null };
    type Answer = { scope: string; mode: string; state: string; live_orders: number; nodes: Progress[] };
    forgetRequests(); // a second trip is harmless, but a stored answer could hide that trading has resumed
    const a = await post<Answer>("/api/v1/trips", { ...fields, wait_ms: 3000 });
    const active = `The kill switch for ${a.scope} is active in mode ${a.mode}`;
    if (a.state === "CONFIRMED") return `${active} and confirmed.`;
    const silent = a.nodes.some((n) => n.state === "ASSUMED" || !n.acked_at);
    const orders = silent ? "unknown, because a node has not answered" : a.live_orders;
    return `${active}, but not confirmed yet (${a.state}). Open orders: ${orders}.`;
  };
  return (
    <Dialog title="Kill switch" verb="Stop trading" danger submit={submit}>
      <Scope scopes={scopes} />
      <label>
        Mode
        <select name="mode">
          <option value="CLOSED">CLOSED: cancel open orders and send no more</option>
          <option value="CANCEL_ONLY">CANCEL_ONLY: allow only cancels</option>
          <option value="REDUCE_ONLY">REDUCE_ONLY: allow orders that reduce a position</option>
        </select>
      </label>
      <Reason />
    </Dialog>
  );
}

/** Fenced asks for the attestation that the reset of a restored cluster needs, if trips has its kill switch. */
function Fenced({ trips }: { trips?: string[] | null }) {
  if (!trips?.some((id) => id.startsWith("t-restored-cluster-"))) return null;
  return (
    <label>
      <input type="checkbox" name="fenced" required /> The old members are turned off, or their venue keys are revoked
    </label>
  );
}

/** attested returns the request's field for that checkbox. An older node rejects the field, even if it is false. */
const attested = (fenced?: string) => (fenced ? { fenced: true } : {});

/**
 * ResetDialog never clears a trip that the operator has not seen. The API takes an empty list for all trips, so then the
 * request is bound to the revision that the page showed.
 */
export function ResetDialog({ scope, trips, revision }: { scope: string; trips: string[]; revision: number }) {
  const submit = async ({ reason, fenced }: Fields) => {
    type Answer = { approval: { needed: number; have: number } | null };
    const expect = trips.length === 0 ? `${revision}` : "";
    const { approval } = await post<Answer>("/api/v1/resets", { scope, trips, reason, expect, ...attested(fenced) });
    if (!approval) return `The reset of ${scope} was applied. Trading resumes when nothing else blocks it.`;
    return `This reset has ${approval.have} of ${approval.needed} approvals. Another operator must approve it within an hour.`;
  };
  return (
    <Dialog title={`Reset ${scope}`} verb="Allow trading" submit={submit}>
      <Fenced trips={trips} />
      <Reason />
    </Dialog>
  );
}

/** Terms shows what a second operator must know besides the change itself. */
export function Terms({ approval: a }: { approval: Approval }) {
  return (
    <>
      {a.old && <span class="line">Current value: {amount(a.old)}</span>}
      {a.request?.for_ms && <span class="line">Reverts after {span(a.request.for_ms)}</span>}
      {a.kind === "limit" && !a.temporary && <span class="line">Permanent</span>}
      {a.reason && <span class="line">Reason: {a.reason}</span>}
    </>
  );
}

/** ApproveDialog sends the first operator's request again, which is how the API takes a second approval. */
export function ApproveDialog({ approval }: { approval: Approval }) {
  const needsDuration = approval.temporary && !approval.request?.for_ms; // an older release took the request
  const submit = async ({ reason, minutes, fenced }: Fields) => {
    const duration = needsDuration ? { for_ms: 60_000 * Number(minutes) } : {};
    const body = { ...approval.request, ...duration, ...attested(fenced), reason };
    const a = await post<{ approval?: object | null }>(approval.path, body);
    if (a.approval) return "That request no longer waited. Yours is a new one, which another operator must approve.";
    return "The change was approved and applied.";
  };
  return (
    <Dialog title="Approve a change" verb="Approve" submit={submit}>
      <p>
        {approval.by} requested: <code>{approval.what}</code>
        <Terms approval={approval} />
      </p>
      {needsDuration && (
        <label>
          Minutes until the change reverts
          <input name="minutes" type="number" min="1" required />
        </label>
      )}
      <Fenced trips={approval.request?.trips} />
      <Reason />
    </Dialog>
  );
}

/** waitMs is how long the node may wait for the venue. It is below the timeout of a request. */
const waitMs = 10_000;

export function FlattenDialog({ scopes }: { scopes: string[] }) {
  const submit = async (fields: Fields) => {
    type Left = { account: string; symbol: string | null; qty: string | null; detail: string };
    type Answer = { scope: string; flat: boolean; stopped: string[]; left: Left[]; warnings: string[] };
    const a = await post<Answer>("/api/v1/flatten", { ...fields, wait_ms: waitMs });
    return [
      a.flat ? `${a.scope} is flat.` : `${a.scope} is NOT flat. It is safe to repeat this.`,
      ...a.left.map((l) => `Left in ${l.account}${l.symbol ? `, ${l.qty} ${l.symbol}` : ""}: ${l.detail}.`),
      `Stopped strategies: ${a.stopped.join(", ") || "none"}.`,
      ...a.warnings,
    ].join(" ");
  };
  return (
    <Dialog title="Flatten" verb="Close positions" danger submit={submit}>
      <p>This stops the strategies in the scope, cancels its orders and closes its positions at the market.</p>
      <Scope scopes={scopes} initial={scopes[0]} />
      <Reason />
    </Dialog>
  );
}

export function StrategyDialog({ name, stop }: { name: string; stop: boolean }) {
  const submit = async ({ reason }: Fields) => {
    type Answer = { stopped: boolean; state: string | null; warnings: string[] };
    const path = `/api/v1/strategies/${encodeURIComponent(name)}/${stop ? "stop" : "start"}`;
    const a = await post<Answer>(path, stop ? { reason, wait_ms: waitMs } : { reason });
    const doubt = a.state && a.state !== "CONFIRMED" ? `, but that is not confirmed yet (${a.state})` : "";
    return [`${name} is ${a.stopped ? "stopped" : "started"}${doubt}.`, ...a.warnings].join(" ");
  };
  const verb = stop ? "Stop" : "Start";
  return (
    <Dialog title={`${verb} ${name}`} verb={`${verb} strategy`} danger={stop} submit={submit}>
      {stop && (
        <p>
          This cancels its orders. Its positions stay open, and so do their stop-losses unless orders.keep_stops is
          false.
        </p>
      )}
      <Reason />
    </Dialog>
  );
}

export function CancelDialog({ id, account }: { id: string; account: string }) {
  const submit = async ({ reason }: Fields) => {
    type Answer = { closed: boolean; status: string; cum: string };
    const path = `/api/v1/orders/${encodeURIComponent(id)}/cancel`;
    const a = await post<Answer>(path, { account, reason, wait_ms: waitMs });
    if (!a.closed) return `The cancel was requested, but the order is still open (${a.status}).`;
    return `The order ${a.status === "CXL" ? "is cancelled" : `had already ended (${a.status})`}. Filled: ${a.cum}.`;
  };
  return (
    <Dialog title={`Cancel order ${id}`} verb="Withdraw order" danger submit={submit}>
      <Reason />
    </Dialog>
  );
}

export function SignInDialog({ demo, done }: { demo: boolean; done(): void }) {
  const submit = async ({ token = "" }: Fields) => {
    if (/[^ -~]/.test(token)) throw new Error("A token has only ASCII characters.");
    await request("/console/login", { method: "POST", headers: { Authorization: `Bearer ${token.trim()}` } });
    done();
    return undefined;
  };
  return (
    <Dialog title="Sign in" verb="Sign in" submit={submit}>
      {demo ? (
        <label>
          Operator of the demo
          <select name="token">
            <option value="example-ann-not-for-production">ann</option>
            <option value="example-bob-not-for-production">bob</option>
          </select>
        </label>
      ) : (
        <label>
          Token
          <input name="token" type="password" required autofocus autocomplete="current-password" />
        </label>
      )}
    </Dialog>
  );
}

/** Notice reports the failure of an action that has no dialog of its own. */
export function Notice({ error }: { error: Error }) {
  return (
    <Dialog title="Request failed" verb="OK" submit={async () => undefined}>
      <p>{error.message}</p>
    </Dialog>
  );
}
