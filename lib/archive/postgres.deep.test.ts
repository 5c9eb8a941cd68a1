import { writeFileSync } from "node:fs";
import { beforeAll, beforeEach, expect, onTestFinished, test } from "vitest";
import { type Postgres, startPostgres } from "#test/support/postgres.ts";
import type { Archive } from "./port.ts";
import { postgresArchive } from "./postgres.ts";
import { testArchiveContract } from "./testing/contract.ts";
import { archiveRecord } from "./testing/records.ts";

let postgres: Postgres;
let archive: Archive;
beforeAll(async () => {
  postgres = await startPostgres();
  return () => postgres[Symbol.asyncDispose]();
}, 300_000);
beforeEach(async () => {
  await postgres.query("drop schema public cascade; create schema public");
  archive = open();
});

function open(file = postgres.urlFile(), timeoutMs = 60_000): Archive {
  const opened = postgresArchive(file, timeoutMs);
  onTestFinished(() => opened.close());
  return opened;
}
const count = async (from: Archive) => (await from.list({ limit: 10 })).items.length;
const connect = (url: string) => count(open(postgres.urlFile(url)));

testArchiveContract(() => archive);

test("replicas that start together migrate once, and accept the schema of a later release", async () => {
  await Promise.all([open(), open(), open(), open()].map(count));
  await postgres.query("insert into kruntimes_migrations select max(version) + 1 from kruntimes_migrations");
  expect(await count(open())).toBe(0);
});

test("verify-full checks the server's certificate", async () => {
  const url = `${postgres.url}?sslmode=verify-full`;
  await expect(connect(url)).rejects.toThrow(/self-signed/);
  expect(await connect(`${url}&sslrootcert=${postgres.caFile}`)).toBe(0);
});

test("an invalid connection string is reported without its password", async () => {
  await expect(connect("host=db password=hunter2")).rejects.toThrow(/^(?!.*hunter2).*not a URL/);
  await expect(connect(`${postgres.url}?sslmode=prefer`)).rejects.toThrow("use one of disable, require");
});

test("a corrected password takes effect without a restart", async () => {
  const file = postgres.urlFile(postgres.url.replace("@", "wrong@"));
  const rotated = open(file);
  await expect(count(rotated)).rejects.toThrow("password authentication failed");
  writeFileSync(file, `${postgres.url}\n`);
  expect(await count(rotated)).toBe(0);
});

test("a connection string for an empty database takes effect without a restart", async () => {
  const file = postgres.urlFile();
  const moved = open(file);
  await moved.put("ns", archiveRecord("a"));
  await postgres.query("create database replacement");
  writeFileSync(file, postgres.url.replace(/postgres$/, "replacement"));
  expect(await count(moved)).toBe(0);
});

test("a crash of the database fails requests until it is back, and loses no record", async () => {
  await archive.put("ns", archiveRecord("a"));
  await postgres.kill();
  await expect(count(archive)).rejects.toThrow();
  await postgres.start();
  expect(await count(archive)).toBe(1);
});

test("a request to a database that has stopped responding fails, and later requests succeed", async () => {
  await count(archive);
  const impatient = open(undefined, 1000);
  await expect.poll(() => count(impatient), { timeout: 60_000 }).toBe(0);
  postgres.signal("SIGSTOP");
  await expect(impatient.put("ns", archiveRecord("a"))).rejects.toThrow();
  postgres.signal("SIGCONT");
  await expect.poll(() => count(impatient), { timeout: 60_000 }).toBe(0);
});
