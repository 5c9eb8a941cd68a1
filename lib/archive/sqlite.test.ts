import { beforeEach } from "vitest";
import type { Archive } from "./port.ts";
import { sqliteArchive } from "./sqlite.ts";
import { testArchiveContract } from "./testing/contract.ts";

let archive: Archive;
beforeEach(() => {
  archive = sqliteArchive(":memory:");
  return () => archive.close();
});

testArchiveContract(() => archive);
