// The application of the blind check for tedious; see ../clients.py.

const { once } = require("node:events");
const { setTimeout: sleep } = require("node:timers/promises");
const { Connection, Request } = require("tedious");

const [server, multiSubnetFailover] = process.argv.slice(2);
const config = {
  server,
  authentication: { type: "default", options: { userName: "user", password: "unused" } },
  options: { encrypt: false, multiSubnetFailover: multiSubnetFailover === "true" },
};

/** Calls `start` with a callback in the style of Node.js, and waits for that callback. */
function call(start) {
  return new Promise((resolve, reject) => start((error) => (error ? reject(error) : resolve())));
}

async function main() {
  console.log("ready");
  await once(process.stdin, "data");
  for (;;) {
    const connection = new Connection(config);
    // The loop learns of a broken connection from its next query, as with the other drivers.
    connection.on("error", () => {});
    try {
      await call((done) => connection.connect(done));
      console.log("connected");
      for (;;) {
        await call((done) => connection.execSql(new Request("SELECT 1", done)));
        console.log("answer");
        await sleep(1000);
      }
    } catch (error) {
      console.log("error", error.message);
    }
    connection.close();
    await sleep(1000);
  }
}

main();
