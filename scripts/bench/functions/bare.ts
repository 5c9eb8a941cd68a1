/** The baselines for function calls: a bare HTTP handler, and a handler that starts an interpreter for each call. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import Fastify from "fastify";

const [cert = "", key = ""] = process.argv.slice(2);
const server = Fastify({ https: { cert: readFileSync(cert), key: readFileSync(key) } });
server.post("/bare", async () => null);
server.post("/process", async () => {
  const child = spawn("python3", ["-c", "import json; print(json.dumps(None))"], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  const chunks = await child.stdout.toArray();
  if (child.exitCode === null) await once(child, "exit");
  return JSON.parse(Buffer.concat(chunks).toString("utf8"));
});
console.log(await server.listen({ port: 0, host: "127.0.0.1" }));
