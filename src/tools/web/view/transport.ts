// Carries a request to the simulator: over HTTP, or to a worker if the page has the WebAssembly module.

interface Exchange {
  body: string;
  receive(line: string): void;
  signal?: AbortSignal;
  /** Whether the request may take minutes, and so must not delay the others. */
  isJob: boolean;
}

/** The milliseconds that a canceled request may continue. Terminating a worker discards its recent runs. */
const GRACE = 500;

const packedModule = document.getElementById("module")?.textContent;
const [interactive, background] = [workerQueue(), workerQueue()];
let compiled: Promise<WebAssembly.Module> | undefined;

/** Sends a request, and resolves after its last message. */
export function exchange(request: Exchange): Promise<void> {
  if (!packedModule) return post(request);
  compiled ??= compile(packedModule);
  return (request.isJob ? background : interactive)(request);
}

async function post({ body, receive, signal }: Exchange) {
  const response = await fetch("api", { method: "POST", body, signal }).catch(() => {
    throw new Error("winstorm view is no longer running");
  });
  if (!response.ok || !response.body) throw new Error(await response.text());
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = chunk.value.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    lines.forEach(receive);
  }
}

async function compile(base64: string) {
  const binary = atob(base64);
  const packed = new Blob([new Uint8Array(binary.length).map((_, n) => binary.charCodeAt(n))]);
  return WebAssembly.compile(
    await new Response(packed.stream().pipeThrough(new DecompressionStream("gzip"))).arrayBuffer(),
  );
}

/** Returns a function that runs requests on one worker, one after the other. */
function workerQueue() {
  let worker: Worker | undefined;
  let last: Promise<unknown> = Promise.resolve();
  const run = async ({ body, receive, signal }: Exchange) => {
    const module = await compiled;
    signal?.throwIfAborted();
    worker ??= new Worker(URL.createObjectURL(new Blob([document.getElementById("worker")?.textContent ?? ""])));
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    worker.onmessage = ({ data }) => (data === null ? resolve() : receive(data));
    worker.onerror = (event) => reject(new Error(`the simulator has stopped: ${event.message}`));
    signal?.addEventListener("abort", () => setTimeout(reject, GRACE, signal.reason));
    worker.postMessage({ module, body });
    await promise.catch((error) => {
      worker?.terminate();
      worker = undefined;
      throw error;
    });
  };
  return (request: Exchange) => {
    const done = last.then(() => run(request));
    last = Promise.allSettled([done]);
    return done;
  };
}
