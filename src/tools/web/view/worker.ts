// Runs the module of `src/tools/playground` in a worker. Posts each message of a request, and then null.

type Exports = { memory: WebAssembly.Memory; start(): number; handle(session: number, length: number): void };

let simulator: Exports;
let session: number | undefined;
let request: Uint8Array;
let began: number;

// Addresses arrive as signed numbers.
const bytes = (address: number, length: number) => new Uint8Array(simulator.memory.buffer, address >>> 0, length);

const page = {
  receive: (address: number) => bytes(address, request.length).set(request),
  send: (address: number, length: number) => postMessage(new TextDecoder().decode(bytes(address, length))),
  elapsed: () => performance.now() - began,
};

/** Stands in for the imports that libraries declare for drawing charts and generating keys, which no request uses. */
const unused = new Proxy(
  {},
  {
    get: (_, name) => () => {
      throw new Error(`${String(name)} is not available in the playground`);
    },
  },
);

self.onmessage = ({ data: { module, body } }: MessageEvent<{ module: WebAssembly.Module; body: string }>) => {
  simulator ??= new WebAssembly.Instance(module, new Proxy({}, { get: (_, name) => (name === "page" ? page : unused) }))
    .exports as Exports;
  session ??= simulator.start();
  [request, began] = [new TextEncoder().encode(body), performance.now()];
  simulator.handle(session, request.length);
  postMessage(null);
};
