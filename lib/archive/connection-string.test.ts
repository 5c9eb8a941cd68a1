import { expect, test } from "vitest";
import { parseConnectionString } from "./connection-string.ts";

const parse = (rest: string) => parseConnectionString(`postgresql://${rest}`, (path) => `content of ${path}`);

test.each<[string, object]>([
  ["ann:a#b?c%2F@db:6432/runs", { user: "ann", password: "a#b?c/", host: "db", port: 6432, database: "runs" }],
  ["[::1]/runs", { host: "::1", port: 5432, ssl: { rejectUnauthorized: false } }],
  [
    "ann@/other?host=/run/db&dbname=runs&password=a+b=",
    { host: "/run/db", database: "runs", password: "a+b=", ssl: false },
  ],
  ["db/runs?sslrootcert=system", { ssl: { ca: undefined, rejectUnauthorized: true } }],
  [
    "db/runs?sslrootcert=ca&sslcrl=crl",
    { ssl: { ca: "content of ca", crl: "content of crl", rejectUnauthorized: true } },
  ],
  [
    "db/runs?options=-c+search_path%3Da&connect_timeout=3&keepalives=1",
    { options: "-c search_path=a", connectionTimeoutMillis: 3000 },
  ],
])("%s is understood", (rest, settings) => {
  expect(parse(rest)).toMatchObject(settings);
});

test.each([
  ["a:1,b:2/runs", "several hosts"],
  ["db:port/runs", "invalid port"],
  ["db/runs?hostaddr=192.0.2.1", "parameter hostaddr"],
  ["db/runs?require_auth=scram-sha-256", "parameter require_auth"],
  ["db/runs?sslmod=verify-full", "parameter sslmod"],
  ["db/runs?gssencmode=require", "gssencmode=require"],
  ["db/runs?sslmode=verify-ca", "also set sslrootcert"],
  ["db/runs?sslmode=require&sslrootcert=system", "set sslmode=verify-full"],
  ["db/runs?sslmode=disable&channel_binding=require", "needs TLS"],
])("%s is rejected with its cause, and without the password", (rest, cause) => {
  expect(() => parse(`ann:hunter2@${rest}`)).toThrow(new RegExp(`^(?!.*hunter2).*${cause}`));
});
