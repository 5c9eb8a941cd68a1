import { expect, test } from "vitest";
import { signatureHeader } from "#test/support/signature.ts";
import { type AuthenticationContext, authenticate } from "./authenticate.ts";

// The example in the test suites of the Standard Webhooks libraries.
const secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
const body = Buffer.from('{"test": 2432232314}');
const signature = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=";
const standard = {
  "webhook-id": "msg_p5jXN8AQM9LWM0D4loKWxJek",
  "webhook-timestamp": "1614265330",
  "webhook-signature": signature,
};
const now = 1_614_265_330_000;

type Case = [string, Record<string, string>, Partial<AuthenticationContext>];

const check = (headers: Case[1], context: Case[2]) =>
  authenticate({ headers, body }, { secret, now, acceptToken: false, ...context });

test.each<Case>([
  ["signature", standard, {}],
  ["signature", standard, { now: now + 300_000, secret: secret.replace("whsec_", "") }],
  ["signature", { ...standard, "webhook-signature": `v1a,other v1,old ${signature}` }, {}],
  ["signature", { ...signatureHeader(secret, body), authorization: "Bearer for-a-proxy" }, { acceptToken: true }],
  ["token", { authorization: `Bearer ${secret}` }, { acceptToken: true }],
  ["token", { "x-gitlab-token": secret, authorization: "Bearer for-a-proxy" }, { acceptToken: true }],
])("accepts a %s in %j", (authentication, headers, context) => {
  expect(check(headers, context)).toMatchObject({ authentication });
});

test.each<Case>([
  ["has no header", {}, { acceptToken: true }],
  ["does not accept tokens", { authorization: `Bearer ${secret}` }, {}],
  ["does not accept tokens", { "x-gitlab-token": secret }, {}],
  ["token does not match", { authorization: `Bearer ${secret}x` }, { acceptToken: true }],
  ["token does not match", { "x-gitlab-token": "" }, { acceptToken: true }],
  ["sha256=HEX", { "x-hub-signature-256": "sha256=" }, {}],
  ["signature does not match", { ...standard, "webhook-id": "other" }, {}],
  ["signature does not match", { ...standard, "webhook-timestamp": "1614265331" }, {}],
  ["signature does not match", { ...standard, "webhook-signature": signature.replace("v1", "v2") }, {}],
  ["requires the headers", { "webhook-signature": signature }, {}],
  ["more than 5 minutes", standard, { now: now + 301_000 }],
  ["more than 5 minutes", standard, { now: now - 301_000 }],
  ["at least 16 bytes", standard, { secret: "whsec_0123456789" }],
  ["at least 16 bytes", standard, { secret: "!".repeat(40) }],
])("rejects a delivery: %s", (message, headers, context) => {
  expect(() => check(headers, context)).toThrow(message);
});
