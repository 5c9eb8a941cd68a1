import { expect, test } from "vitest";
import { VirtualClock } from "#kube/testing/virtual-clock.ts";
import { SealedCookie, SessionTooLongError, sessionMs } from "./sealed-cookie.ts";

const options = { purpose: "session" as const, key: new Uint8Array(32).fill(7), secure: true, port: 443 };

/** What the browser sends back of a Set-Cookie header. */
const sent = (header: string) => header.split(";")[0];

test("a login is kept for its time, by every replica that has the key", async () => {
  const clock = new VirtualClock();
  const header = await new SealedCookie({ ...options, clock }).keep("a token");
  expect(header).toMatch(/^__Host-krt-console=[\w.-]+; Path=\/; HttpOnly; SameSite=Strict; Max-Age=\d+; Secure$/);
  expect(header).not.toContain("a token");
  const replica = new SealedCookie({ ...options, clock });
  expect(await replica.secretIn(`other=1; ${sent(header)}`)).toBe("a token");
  clock.advance(sessionMs + 1000);
  expect(await replica.secretIn(sent(header))).toBeUndefined();
});

test("a cookie of another key, or one that was changed, is nobody's", async () => {
  const clock = new VirtualClock();
  const header = sent(await new SealedCookie({ ...options, clock }).keep("a token")) ?? "";
  const other = new SealedCookie({ ...options, clock, key: new Uint8Array(32).fill(8) });
  expect(await other.secretIn(header)).toBeUndefined();
  const same = new SealedCookie({ ...options, clock });
  expect(await same.secretIn(`${header.slice(0, -4)}AAAA`)).toBeUndefined();
  expect(await same.secretIn("__Host-krt-console=text")).toBeUndefined();
  expect(await same.secretIn(undefined)).toBeUndefined();
});

test("what was kept for a login that has begun is no login", async () => {
  const clock = new VirtualClock();
  const begun = new SealedCookie({ ...options, clock, purpose: "login" });
  const header = await begun.keep("x");
  expect(header).toMatch(/^__Host-krt-console-login=.*; SameSite=Lax; Max-Age=600;/);
  const renamed = sent(header)?.replace("-login=", "=");
  expect(await new SealedCookie({ ...options, clock }).secretIn(renamed)).toBeUndefined();
  expect(await begun.secretIn(sent(header))).toBe("x");
});

test("without TLS consoles on other ports have cookies of their own", async () => {
  const clock = new VirtualClock();
  const header = await new SealedCookie({ ...options, clock, secure: false, port: 5787 }).keep("key");
  expect(header).toMatch(/^krt-console-5787=/);
  expect(header).not.toContain("Secure");
});

test("a token that browsers would throw away is refused", async () => {
  const cookie = new SealedCookie({ ...options, clock: new VirtualClock() });
  await expect(cookie.keep("x".repeat(4000))).rejects.toThrow(SessionTooLongError);
});
