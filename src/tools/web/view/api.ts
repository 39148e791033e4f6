// The requests that `src/tools/view/session.rs` answers. All times are in microseconds.
import type { Item, Message, Reply, Request } from "../generated/types";
import { exchange } from "./transport";

export type * from "../generated/types";

/** The parameters and the answer of each request. */
export type Requests = {
  [K in Reply["kind"]]: [Extract<Request, Record<K, unknown>>[K], Extract<Reply, { kind: K }>["answer"]];
};

export interface Options {
  signal?: AbortSignal;
  /** Receives the finished share of the work, from 0 to 1. */
  onProgress?(share: number): void;
  onItem?(item: Item): void;
}

/** Sends a request. The promise is rejected with the server's message, or as soon as the signal aborts. */
export function ask<K extends keyof Requests>(
  kind: K,
  parameters: Requests[K][0],
  { signal, onProgress, onItem }: Options = {},
) {
  return new Promise<Requests[K][1]>((resolve, reject) => {
    signal?.throwIfAborted();
    signal?.addEventListener("abort", () => reject(signal.reason));
    const receive = (line: string) => {
      if (signal?.aborted) return;
      const message: Message | { answer: Requests[K][1] } = JSON.parse(line);
      if ("progress" in message) onProgress?.(message.progress[0] / message.progress[1]);
      else if ("item" in message) onItem?.(message.item);
      else if ("answer" in message) resolve(message.answer);
      else reject(new Error(message.error));
    };
    const body = JSON.stringify({ [kind]: parameters });
    exchange({ body, receive, signal, isJob: !!onItem }).then(
      () => reject(new Error("winstorm sent no answer")),
      reject,
    );
  });
}
