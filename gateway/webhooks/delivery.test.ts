import { randomUUID } from "node:crypto";
import { expect, test } from "vitest";
import type { Workflow } from "#api/kinds/workflow.ts";
import { annotations } from "#api/labels.ts";
import { workflowErrors } from "#workflows/compile/workflow.ts";
import { type Delivery, decideDelivery } from "./delivery.ts";

const specWith = (webhook: unknown): Workflow["spec"] => ({
  inputs: { text: {}, count: { type: "number" }, send: { type: "boolean", default: true }, note: { default: "none" } },
  on: { webhook },
  jobs: { a: { "runs-on": "bash", steps: [{ run: "true" }] } },
});

const build = (webhook: unknown, body: string, change: Partial<Delivery> = {}) => {
  const decision = decideDelivery(
    { metadata: { name: "hook", uid: "1" }, spec: specWith(webhook) },
    { namespace: "n", workflow: "hook", authentication: "signature", headers: {}, body: Buffer.from(body), ...change },
    0,
    randomUUID(),
  );
  return decision.kind === "start" ? decision.run : undefined;
};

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

test.each(["token", "signature"] as const)(
  "equal bodies without an ID or a key are separate events (%s)",
  (authentication) => {
    const [first, second] = [1, 2].map(() => build(null, "{}", { authentication })?.metadata);
    expect(first?.name).not.toBe(second?.name);
    expect(first?.annotations).not.toHaveProperty([annotations.keepUntil]);
  },
);

test.each(["idempotency-key", "x-github-delivery"])(
  "an unsigned %s identifies an event together with its body",
  (header) => {
    const named = (id: string, body: string) => nameOf(null, body, { headers: { [header]: id } });
    expect(named("1", "{}")).toBe(named("1", "{}"));
    expect(new Set([named("1", "{}"), named("2", "{}"), named("1", "[]")]).size).toBe(3);
  },
);

test("an ID that a token covers identifies an event, whatever its body", () => {
  const change = { headers: { "idempotency-key": "1" }, authentication: "token" } as const;
  expect(nameOf(null, "{}", change)).toBe(nameOf(null, "[]", change));
});

test("a key from the body prevents a replay with another ID", () => {
  const replayed = (id: string) =>
    nameOf({ key: "${{ toJSON(body) }}" }, "{}", { headers: { "x-github-delivery": id } });
  expect(replayed("1")).toBe(replayed("2"));
});

test("a CloudEvent is identified by its source and ID", () => {
  const event = (source: string, id: string, authentication: Delivery["authentication"] = "token") =>
    nameOf(null, "{}", { authentication, headers: { "ce-source": source, "ce-id": id } });
  expect(new Set([event("/a", "1"), event("/a", "2"), event("/b", "1"), event("/a", "1")]).size).toBe(3);
  expect(event("/a", "1", "signature")).not.toBe(event("/a", "2", "signature"));
});

test("a key can use the headers that a token or the signature covers", () => {
  const keyed = (name: string, id: string, change: Partial<Delivery>) =>
    nameOf({ key: `\${{ headers['${name}'] || body.id }}` }, '{"id":1}', { headers: { [name]: id }, ...change });
  const token = { authentication: "token" } as const;
  const signed = { signedHeaders: ["webhook-id"] };
  expect(keyed("ce-id", "1", token)).not.toBe(keyed("ce-id", "2", token));
  expect(keyed("webhook-id", "1", signed)).not.toBe(keyed("webhook-id", "2", signed));
  expect(() => keyed("ce-id", "1", signed)).toThrow("the signature does not cover headers.ce-id");
  expect(() => keyed("webhook-id", "1", {})).toThrow("the signature does not cover headers.webhook-id");
});

test.each([
  ["join(body)", '[{"name":"disk"}]', '[{"name":"memory"}]'],
  ["join(body)", "[[1]]", "[[2]]"],
  ["join(body)", '["a,b"]', '["a","b"]'],
  ["join(body, '')", '["ab","c"]', '["a","bc"]'],
  ["join(body) || 'none'", '{"a":1}', '{"a":2}'],
  ["format('{0}', body)", '{"a":1}', '{"a":2}'],
  ["toJSON(body)", '{"a":1,"A":1}', '{"a":1,"A":2}'],
  ["body.a", '{"a":1e-20}', '{"a":2e-20}'],
])("the key %s distinguishes %s from %s", (source, first, second) => {
  const trigger = { key: `\${{ ${source} }}` };
  expect(nameOf(trigger, first)).not.toBe(nameOf(trigger, second));
});

test("a key that joins plain values names its run like the joined string, so that it matches stored runs", () => {
  expect(nameOf({ key: "${{ join(body) }}" }, '["a",1]')).toBe(nameOf({ key: "${{ body.id }}" }, '{"id":"a,1"}'));
});

test("GitHub's ping starts no run, even if it is replayed as another event", () => {
  expect(build(null, "{}", { headers: { "x-github-event": "ping" } })).toBeUndefined();
  expect(build(null, '{"zen":"a","hook_id":1}', { headers: { "x-github-event": "release" } })).toBeUndefined();
  expect(build(null, '{"zen":"a"}', { headers: { "x-github-event": "release" } })).toBeDefined();
});

test.each([
  ["{}", {}],
  ['{"send":null,"a":{}}', {}],
  ['{"send":false,"a":{"note":""}}', { send: false, note: "" }],
  ['{"a":{"note":0}}', { note: "0" }],
])("only an omitted field selects the input's default: %s", (body, expected) => {
  const inputs = { send: "${{ body.send }}", note: "${{ body.a.note }}" };
  expect(build({ inputs }, body)?.spec.inputs).toEqual(expected);
});

test.each(["0.3333333333333333", "1e-20", "0.1234567890123456789", "1e-400", "9007199254740993"])(
  "the number %s keeps its digits in a string",
  (number) => {
    expect(build({ inputs: { text: "${{ body.a }}" } }, `{"a":${number}}`)?.spec.inputs).toEqual({ text: number });
  },
);

test("toJSON keeps all members and digits", () => {
  const body = '{"a":{"id":1,"ID":2,"__proto__":3,"n":0.1234567890123456789}}';
  const inputs = build({ inputs: { text: "${{ toJSON(body) }}", count: "${{ body.a.ID }}" } }, body)?.spec.inputs;
  expect(String(inputs?.text).replace(/\s/g, "")).toBe(body);
  expect(inputs?.count).toBe(2);
});

test("a header in UTF-8 keeps its characters", () => {
  const headers = { "x-name": Buffer.from("Zoë").toString("latin1") };
  expect(build({ inputs: { text: "${{ headers.x-name }}" } }, "{}", { headers })?.spec.inputs).toEqual({ text: "Zoë" });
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
  const headers = { "idempotency-key": "1" };
  expect(Date.parse(build(trigger, "{}", { headers })?.metadata.annotations?.[annotations.keepUntil] ?? "")).toBe(
    hours * 3_600_000,
  );
});

test.each([
  ["is not JSON", {}, "payload=1"],
  ["more than 64 levels", {}, "[".repeat(65)],
  ["more than 20000 values", {}, JSON.stringify(Array(20_000).fill(0))],
  ['body has no "a"', { inputs: { text: "${{ body.a }}" } }, "{}"],
  ['"x" is not a number', { inputs: { count: "${{ body.a }}" } }, '{"a":"x"}'],
  ["contains a NUL character", { inputs: { text: "${{ body.a }}" } }, '{"a":"\\u0000"}'],
  ["give the input a default", { inputs: { text: "${{ body.a }}" } }, '{"a":null}'],
  ['body has no "a"', { inputs: { note: "v${{ body.a }}" } }, "{}"],
  ["wrap it in toJSON", { inputs: { note: "${{ body.a }}" } }, '{"a":{}}'],
  ["join cannot convert", { inputs: { text: "${{ join(body) }}" } }, "[{}]"],
  ["format cannot convert", { inputs: { text: "${{ format('{0}', body) }}" } }, "[1]"],
  ["would be rounded", { inputs: { count: "${{ body.a }}" } }, '{"a":9007199254740993}'],
  ["unpaired surrogate", { inputs: { text: "${{ body.a }}" } }, '{"a":"\\ud800"}'],
  ["the limit is 32768; pass only", { inputs: { text: "${{ body.a }}" } }, JSON.stringify({ a: "x".repeat(32_769) })],
  ["toJSON would be longer", { if: `${"toJSON(".repeat(24)}body${")".repeat(24)}` }, '"a"'],
  ["join(body.a.*.typo) is empty", { key: "${{ join(body.a.*.typo) }}" }, '{"a":[{"id":1}]}'],
])("the sender learns why nothing started: %s", (message, trigger, body) => {
  expect(() => build(trigger, body)).toThrow(message);
});

test.each<[string, object]>([
  [".key", { key: "${{ inputs.text }}" }],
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
