const { writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { pipeline } = require("node:stream");
const express = require("express");

const state = { chunks: 0, closed: 0 };
const app = express();
let started = false;
let release;

app.all("/", express.raw({ type: "*/*", limit: "1mb" }), (req, res) => {
  res.type(req.get("content-type") ?? "text").send(req.body ?? "empty");
});
app.get("/echo/:name", (req, res) => {
  const tags = req.get("x-tag");
  const cookie = req.get("cookie");
  const headers = req.rawHeaders.join();
  res.json({ name: req.params.name, query: req.query.q, tags, cookie, headers, started });
});
app.get("/login", (req, res) => {
  res.cookie("a", "1", { domain: "example.com" }).cookie("b", "2", { path: "/echo" });
  res.set({ "clear-site-data": '"*"', "access-control-allow-origin": "*" });
  res.redirect(`${req.protocol}://${req.host}${req.baseUrl}/echo/ada`);
});
app.get("/literal", (_req, res) => res.redirect("/login"));
app.get("/file", (_req, res) => res.sendFile(__filename));
app.get("/dependency", (_req, res, next) => res.sendFile(require.resolve("express"), (error) => error && next(error)));
app.get("/temporary", (req, res) => {
  for (const name of ["report", ".env"]) writeFileSync(`${tmpdir()}/${name}`, name);
  res.download(`${tmpdir()}/${req.query.name}`, "a.txt", { maxAge: 5000 });
});
app.get("/parent", (_req, res) => res.sendFile(`${__dirname}/public/../app.cjs`));
app.delete("/release", (_req, res) => {
  release?.();
  res.sendStatus(204);
});
app.get("/state", (_req, res) => res.json(state));
app.get("/large", (_req, res) => res.send(Buffer.alloc(3_000_000, "x")));
app.get("/events", (_req, res) => {
  res.type("text/event-stream").write("data: 1\n\n");
  release = () => res.end("data: 2\n\n");
});
app.get("/endless", (_req, res) => {
  function* each() {
    for (; ; state.chunks++) yield Buffer.alloc(65536);
  }
  pipeline(each(), res, () => state.closed++);
});
app.get("/broken", async (_req, res) => {
  await new Promise((written) => res.write("first", written));
  throw new Error("in the middle");
});

module.exports = app;
module.exports.startup = async () => {
  started = await Promise.resolve(true);
};
module.exports.shutdown = () => console.log("shut down");
