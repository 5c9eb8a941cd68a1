import { expect, test } from "vitest";
import type { Workflow } from "#api/kinds/workflow.ts";
import { annotations } from "#api/labels.ts";
import { workflowErrors } from "#workflows/compile-workflow.ts";
import { buildDeliveredRun, type Delivery } from "./delivery.ts";

const specWith = (webhook: unknown): Workflow["spec"] => ({
  inputs: { text: {}, count: { type: "number" } },
  on: { webhook },
  jobs: { a: { "runs-on": "bash", steps: [{ run: "true" }] } },
});

const build = (webhook: unknown, body: string, change: Partial<Delivery> = {}) =>
  buildDeliveredRun(
    { metadata: { name: "hook", uid: "1" }, spec: specWith(webhook) },
    { namespace: "n", workflow: "hook", authentication: "signature", headers: {}, body: Buffer.from(body), ...change },
    0,
  );
const nameOf = (...args: Parameters<typeof build>) => build(...args)?.metadata.name;

test("a delivery sets only the listed inputs, and its values are not evaluated", () => {
  const inputs = { text: "${{ body.a[0].b }} ${{ headers['X-Event'] }}", count: "${{ body.n }}" };
  const body = JSON.stringify({ a: [{ b: "${{ secrets.A }}" }], n: "3", jobs: {} });
  expect(build({ inputs }, body, { headers: { "x-event": "push" } })?.spec).toEqual({
    workflowRef: { name: "hook" },
    inputs: { text: "${{ secrets.A }} push", count: 3 },
  });
});

test("a Workflow cannot read the sender's credentials", () => {
  const headers = { authorization: "Bearer a", cookie: "b", "sec-websocket-protocol": "c", "x-gitlab-token": "d" };
  expect(build({ inputs: { text: "${{ toJSON(headers) }}" } }, "{}", { headers })?.spec.inputs).toEqual({ text: "{}" });
});

test("a condition treats missing fields as null", () => {
  expect(build({ if: "body.a.b == 'c'" }, "{}")).toBeUndefined();
  expect(build({ if: "body.a.b == 'c'" }, '{"a":{"b":"c"}}')).toBeDefined();
});

test("only a sender with a token can choose the key with a header", () => {
  const headers = { "idempotency-key": "1", "x-github-delivery": "1" };
  expect(nameOf(null, "{}", { headers })).toBe(nameOf(null, "{}"));
  expect(nameOf(null, "[]")).not.toBe(nameOf(null, "{}"));
  expect(nameOf(null, "{}", { headers, authentication: "token" })).not.toBe(nameOf(null, "{}"));
});

test("a key ignores the rest of the body, and distinguishes 64-bit IDs", () => {
  const trigger = { key: "${{ body.id }}" };
  expect(nameOf(trigger, '{"id":1,"attempt":2}')).toBe(nameOf(trigger, '{"id":1}'));
  expect(nameOf(trigger, '{"id":9007199254740993}')).not.toBe(nameOf(trigger, '{"id":9007199254740992}'));
});

test("the name is part of the stored format", () => {
  expect(nameOf({ key: "${{ body.id }}" }, '{"id":1}')).toBe("hook-464ba357b4bdb198fefc");
});

test.each([
  [{}, 24],
  [{ duplicateWindow: "72h" }, 72],
])("the run of %j is kept for %i hours", (trigger, hours) => {
  expect(Date.parse(build(trigger, "{}")?.metadata.annotations?.[annotations.keepUntil] ?? "")).toBe(hours * 3_600_000);
});

test.each([
  ["is not JSON", {}, "payload=1"],
  ["more than 64 levels", {}, "[".repeat(65)],
  ["more than 20000 values", {}, JSON.stringify(Array(20_000).fill(0))],
  ['body has no "a"', { inputs: { text: "${{ body.a }}" } }, "{}"],
  ['"x" is not a number', { inputs: { count: "${{ body.a }}" } }, '{"a":"x"}'],
  ["contains a NUL character", { inputs: { text: "${{ body.a }}" } }, '{"a":"\\u0000"}'],
  ["toJSON would be longer", { if: `${"toJSON(".repeat(24)}body${")".repeat(24)}` }, '"a"'],
  ["join(body.a.*.typo) is empty", { key: "${{ join(body.a.*.typo) }}" }, '{"a":[{"id":1}]}'],
])("the sender learns why nothing started: %s", (message, trigger, body) => {
  expect(() => build(trigger, body)).toThrow(message);
});

test.each<[string, object]>([
  [".key", { key: "${{ headers['x-github-delivery'] }}" }],
  [".key", { key: "body.id" }],
  [".if", { if: "inputs.text" }],
  [".inputs.other", { inputs: { other: "${{ body.a }}" } }],
  [".inputs.count", { inputs: { count: "many" } }],
  [".inputs.text", { inputs: { text: "${{ secrets.A }}" } }],
  [".duplicateWindow", { duplicateWindow: "721h" }],
  [".secret", { secret: "a" }],
  ["", { inputs: { text: "${{ body.a }}".repeat(129) } }],
  ["", { inputs: { text: "${{ toJSON(fromJSON(body.a)) }}".repeat(43) } }],
])("admission rejects a mistake in on.webhook%s", (field, trigger) => {
  expect(workflowErrors(specWith(trigger))).toMatchObject([{ path: `spec.on.webhook${field}` }]);
});

test.each([
  ["${{ body.a || '../tools' }}", "../uploads"],
  ["${{ body.a || '--require ./own.js' }}", "--import ./sent.js"],
])("the fallback in %s is trusted, but does not excuse the sender's %s", (text, a) => {
  const untrusted = (body: object) =>
    build({ inputs: { text } }, JSON.stringify(body))?.metadata.annotations?.[annotations.untrustedInputs];
  expect(untrusted({})).toBeUndefined();
  expect(untrusted({ a })).toBe("text");
});
