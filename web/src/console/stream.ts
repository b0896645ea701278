// The stream of snapshots from the node, and the decision whether the latest one may be shown.
import { useEffect, useState } from "preact/hooks";
import type { WatchEvent } from "./types";

/** A snapshot older than this is not shown. The node sends one every second. */
const maxAgeMs = 3000;
const retryMs = 1000;
/** A stream that is silent for this long is replaced, because its connection may be dead. */
const silenceMs = 8000;

export interface Stream {
  /** The latest event, however old. Use it only for the caller's identity. */
  last?: WatchEvent;
  /** The latest event if it is recent enough to show. */
  current?: WatchEvent;
  /** Whether current has the parts that were requested last. */
  complete: boolean;
  /** Whether the node refused the stream because the user is not signed in. */
  denied: boolean;
}

/** stopwatch returns the time since its call. It uses both clocks, because one can jump and the other stops in sleep. */
function stopwatch(): () => number {
  const [wall, monotonic] = [Date.now(), performance.now()];
  return () => Math.max(Date.now() - wall, performance.now() - monotonic);
}

/** events yields the data of each server-sent event. EventSource would hide the HTTP status. */
async function* events(body: ReadableStream<BufferSource>): AsyncGenerator<WatchEvent> {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = (text + chunk.value).split("\n");
    text = lines.pop() ?? "";
    for (const line of lines) if (line.startsWith("data: ")) yield JSON.parse(line.slice(6));
  }
}

/** useStream watches the given parts. A change of session reconnects. */
export function useStream(parts: string, session: number): Stream {
  const [latest, setLatest] = useState<{ event: WatchEvent; parts: string; age: () => number }>();
  const [denied, setDenied] = useState(false);
  const [visible, setVisible] = useState(!document.hidden);
  const [, redraw] = useState({});

  // A hidden tab gives up its connection. Browsers allow six for each host, and the kill switch needs one.
  useEffect(() => document.addEventListener("visibilitychange", () => setVisible(!document.hidden)), []);

  useEffect(() => {
    if (!visible) return;
    const stop = new AbortController();
    const read = async (connection: AbortController) => {
      const elapsed = stopwatch();
      let silence = setTimeout(() => connection.abort(), silenceMs);
      const response = await fetch(`/api/v1/watch?${parts}`, {
        signal: AbortSignal.any([stop.signal, connection.signal]),
      });
      setDenied(response.status === 401 || response.status === 403);
      if (!response.ok || !response.body) throw new Error(response.statusText);
      for await (const event of events(response.body)) {
        if (event.schema !== "failshut.watch/1") throw new Error("unknown schema");
        // The age counts from when the node read the data, so an event that was held up is not taken for new.
        const age = () => elapsed() - event.elapsed_ms;
        if (age() >= maxAgeMs) return;
        setLatest({ event, parts, age });
        if (age() > maxAgeMs / 2) return; // the stream began late, so a new one gives a tighter bound
        clearTimeout(silence);
        silence = setTimeout(() => connection.abort(), silenceMs);
      }
    };
    (async () => {
      while (!stop.signal.aborted) {
        const connection = new AbortController();
        const pause = await read(connection).then(
          () => 100,
          () => retryMs,
        );
        connection.abort();
        await new Promise((resolve) => setTimeout(resolve, pause));
      }
    })();
    return () => stop.abort();
  }, [parts, session, visible]);

  useEffect(() => {
    if (!latest) return;
    const expiry = setTimeout(() => redraw({}), maxAgeMs - latest.age() + 5);
    return () => clearTimeout(expiry);
  }, [latest]);

  if (denied || !latest) return { complete: false, denied };
  const current = visible && latest.age() < maxAgeMs ? latest.event : undefined;
  return { last: latest.event, current, complete: !!current && latest.parts === parts, denied };
}
