import { randomBytes } from "node:crypto";
import { EncryptJWT, jwtDecrypt } from "jose";
import { beforeEach, expect, test } from "vitest";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { type Login, sessionMs } from "./login.ts";
import { type CookieOptions, LoginCookies, type StoredLogin } from "./login-cookies.ts";

const key = new Uint8Array(32).fill(7);
let clock: VirtualClock;
beforeEach(() => {
  clock = new VirtualClock();
});

const replica = (change: Partial<CookieOptions> = {}) =>
  new LoginCookies({ key, secure: true, port: () => 443, clock, ...change });
const loginWith = (secret: string, id = "1"): Login => ({
  id,
  user: "ann",
  secret,
  expiresAt: clock.now() + sessionMs,
});
const randomText = (bytes: number) => randomBytes(bytes).toString("base64url");

/** Returns the cookies that the browser sends back. */
const sent = ({ header, overflow }: StoredLogin) =>
  [header.split(";")[0], ...overflow.map(({ name, value }) => `${name}=${value}`)].join("; ");

test("every replica that has the key reads a login until it expires", async () => {
  const login = loginWith("a token");
  const stored = await replica().store(login, "a refresh token");
  expect(stored.header).toMatch(
    /^__Host-krt-console=[\w.-]+; Path=\/; HttpOnly; SameSite=Strict; Max-Age=28800; Secure$/,
  );
  expect(stored.overflow).toEqual([]);
  expect(await replica().read(`other=1; ${sent(stored)}`)).toEqual(login);
  clock.advance(sessionMs);
  expect(await replica().read(sent(stored))).toBeUndefined();
  expect(await replica().readRefreshToken(sent(stored))).toBeUndefined();
});

test("a cookie that was changed or has another key is rejected", async () => {
  const cookie = sent(await replica().store(loginWith("a token")));
  expect(await replica({ key: new Uint8Array(32).fill(8) }).read(cookie)).toBeUndefined();
  for (const invalidCookie of [`${cookie.slice(0, -4)}AAAA`, "__Host-krt-console=text", undefined]) {
    expect(await replica().read(invalidCookie)).toBeUndefined();
  }
});

test("the cookie of a pending login is not a login", async () => {
  const pending = { state: "s", nonce: "n", verifier: "v", to: "/" };
  const header = await replica().storePending(pending);
  expect(header).toMatch(/^__Host-krt-console-login=.*; SameSite=Lax; Max-Age=600;/);
  expect(await replica().read(header.replace("-login=", "="))).toBeUndefined();
  expect(await replica().readPending(header)).toEqual(pending);
});

test("without TLS, consoles on different ports have different cookies", async () => {
  const { header } = await replica({ secure: false, port: () => 5787 }).store(loginWith("key"));
  expect(header).toMatch(/^krt-console-5787=/);
  expect(header).not.toContain("Secure");
});

// Replicas of 0.6.0 and of this release serve the same browser during a rolling upgrade.
test("replicas of 0.6.0 and of this release read each other's logins", async () => {
  const old = await new EncryptJWT({ id: "a", secret: "a token" })
    .setProtectedHeader({ alg: "dir", enc: "A256GCM" })
    .setAudience("session")
    .setExpirationTime((clock.now() + sessionMs) / 1000)
    .encrypt(key);
  expect(await replica().read(`__Host-krt-console=${old}`)).toMatchObject({ id: "a", secret: "a token" });
  const [, sealed = ""] = sent(await replica().store(loginWith("a token"))).split("=");
  const { payload } = await jwtDecrypt(sealed, key, { audience: "session", currentDate: new Date(clock.now()) });
  expect(payload.secret).toBe("a token");
});

test.each([
  ["is not a JWT", randomText(4000)],
  ["has a payload that is not UTF-8", `a.${randomText(3000)}.b`],
  ["has more than three parts", `a.e30.b.${randomText(4000)}`],
])("a large token that %s is read back unchanged", async (_what, token) => {
  const cookies = sent(await replica().store(loginWith(token)));
  expect((await replica().read(cookies))?.secret).toBe(token);
});

test("the cookies that scripts can read are useless without the HttpOnly cookie of the same login", async () => {
  const ann = await replica().store(loginWith(randomText(4000), "ann"), "refresh");
  const eve = await replica().store(loginWith(randomText(4000), "eve"), "refresh");
  expect(await replica().readRefreshToken(sent(ann))).toMatchObject({ refreshToken: "refresh" });
  for (const header of ["", eve.header]) {
    const stolen = sent({ header, overflow: ann.overflow });
    expect([await replica().read(stolen), await replica().readRefreshToken(stolen)]).toEqual([undefined, undefined]);
  }
});

test("a token that does not fit into the Cookie header is rejected with the limit", async () => {
  await expect(replica().store(loginWith(randomText(6000)))).rejects.toThrow(/needs \d+ bytes .* limit is 7400/);
});
