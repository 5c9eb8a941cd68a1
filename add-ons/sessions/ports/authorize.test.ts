import { expect, test } from "vitest";
import { signGrant } from "#agent-link/port-urls.ts";
import { type Headers, portCookie, requestHeaders, splitToken } from "#gateway/ports/headers.ts";
import { authorize } from "./authorize.ts";

const site = { base: new URL("https://sandbox.example.net"), key: Buffer.alloc(32, 1) };
const grant = { namespace: "n", name: "lab", uid: "a-b", port: 8000, user: "u", expiresAt: 1000 };
const token = signGrant(site, grant);
const host = "8000-ab.sandbox.example.net";
const cookie = `a=1; ${portCookie}=${token}`;
const bearer = (value: string) => ({ authorization: `Bearer ${value}` });
const forged = `${signGrant(site, { ...grant, expiresAt: 9999 }).split(".")[0]}.${token.split(".")[1]}`;

const accepted: Record<string, Headers> = {
  "a token in the Authorization header": bearer(token),
  "a host with another port, as a proxy may send it": { ...bearer(token), host: `${host.toUpperCase()}:8444` },
  "the cookie from the session's own page": { cookie, "sec-fetch-site": "same-origin" },
  "the cookie for an address that the user entered": { cookie, "sec-fetch-site": "none" },
  "the cookie on a WebSocket of the session's own page": { cookie, origin: `https://${host}` },
  "the cookie beside the server's own token": { cookie, "sec-fetch-site": "same-origin", ...bearer("theirs") },
};

test.each(Object.entries(accepted))("accepts %s", (_, headers) => {
  expect(authorize(site, "/", { host, ...headers }, 999).grant).toEqual(grant);
});

const rejected: Record<string, [Headers, number]> = {
  "a request without a token": [{}, 401],
  "a token whose content was changed": [bearer(forged), 401],
  "a token that was signed with another key": [bearer(signGrant({ ...site, key: Buffer.alloc(32) }, grant)), 401],
  "an expired token": [bearer(signGrant(site, { ...grant, expiresAt: 999 })), 401],
  "the token of another session": [bearer(signGrant(site, { ...grant, uid: "c" })), 401],
  "the token of another port": [bearer(signGrant(site, { ...grant, port: 8001 })), 401],
  "a host name outside the domain": [{ ...bearer(token), host: "8000-ab.example.com" }, 401],
  "the cookie from another session's page": [{ cookie, "sec-fetch-site": "same-site" }, 403],
  "the cookie from another site": [{ cookie, "sec-fetch-site": "cross-site" }, 403],
  "the cookie on a WebSocket of another page": [{ cookie, origin: "https://1-c.sandbox.example.net" }, 403],
  "the cookie from a browser that does not report the page": [{ cookie }, 403],
};

test.each(Object.entries(rejected))("rejects %s", (_, [headers, code]) => {
  expect(() => authorize(site, "/", { host, ...headers }, 999)).toThrow(expect.objectContaining({ code }));
});

test("removing the token leaves the rest of a URL unchanged", () => {
  expect(splitToken("/a?kruntimes-token=t")).toEqual({ url: "/a", token: "t" });
  expect(splitToken("/a?b=%2f+&kruntimes-token=t&c&kruntimes-token=u")).toEqual({ url: "/a?b=%2f+&c", token: "t" });
  expect(splitToken("/a?")).toEqual({ url: "/a?" });
});

test("the server gets an Authorization header only from its own page, or under the header's other name", () => {
  const authorization = (headers: Headers, isFromOwnPage: boolean) =>
    requestHeaders(headers, site.base, isFromOwnPage).authorization;
  expect(authorization(bearer("x"), true)).toBe("Bearer x");
  expect(authorization(bearer("x"), false)).toBeUndefined();
  expect(authorization({ ...bearer("x"), "kruntimes-server-authorization": "Basic y" }, false)).toBe("Basic y");
});
