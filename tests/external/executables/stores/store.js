// node store.js PORT MODE: the store of tests/executables/programs/store.c. It writes through libuv's thread pool.
const fs = require("fs/promises");
const net = require("net");

const [port, mode] = process.argv.slice(2);
const table = new Map();

function apply(line) {
  const [action, key, value] = line.split("\t");
  if (action === "put") table.set(key, value);
  return table.get(key) ?? "null";
}

async function answer(log, connection, request) {
  if (request.startsWith("put")) {
    await log.write(request);
    if (mode !== "no-sync") await log.datasync();
  }
  connection.end(apply(request.trimEnd()) + "\n");
}

async function main() {
  console.log(Math.random(), new Date(), process.pid); // these must repeat
  const log = await fs.open("log", "a+");
  await log.sync();
  (await log.readFile("utf8")).split("\n").forEach(apply);
  let queue = Promise.resolve();
  const server = net.createServer((connection) => {
    let request = "";
    connection.on("error", () => connection.destroy());
    connection.on("data", (part) => {
      request += part;
      if (request.endsWith("\n")) queue = queue.then(() => answer(log, connection, request));
    });
  });
  server.listen(Number(port));
}

main();
