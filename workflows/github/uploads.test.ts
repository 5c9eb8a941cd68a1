import { expect, test } from "vitest";
import { Uploads } from "./uploads.ts";

const upload = (name?: string) => ({ uses: "actions/upload-artifact@v4", with: { name } });
const jobs = {
  build: { strategy: { matrix: { os: [{ id: "a" }, { id: "b" }] } }, steps: [upload("dist-${{ matrix.os.id }}")] },
  docs: { needs: "build", steps: [{ run: "make" }, upload()] },
  stamp: { steps: [upload("v-${{ steps.v.outputs.n }}")] },
  take: { needs: ["docs"] },
  late: { needs: ["docs", "stamp"] },
  zip: { steps: [upload("v-${{ steps.v.outputs.n }}.zip")] },
  unzip: { needs: "zip" },
  call: { uses: "./other.yml" },
  after: { needs: ["call", "build"] },
};

const none = "no job before this one in this file leaves the artifact";
const called = "artifacts of the workflow that job call calls stay in that one";

test.each<[string, Record<string, string>, string[], string[]]>([
  ["take", { name: "dist-b" }, ["build dist-b"], []],
  ["take", { pattern: "d*-?" }, ["build d*-?"], []],
  ["take", { pattern: "dist-{a,c}" }, ["build dist-*"], []],
  ["take", { name: "" }, ["docs *", "build *"], []],
  ["take", { name: "art${{ matrix.x }}" }, ["docs art${{ matrix.x }}"], []],
  ["take", { name: "v-1" }, [], [`${none} v-1`]],
  ["take", { pattern: "dist.a" }, [], [`${none} dist.a`]],
  ["late", { name: "v-1" }, ["stamp v-1"], []],
  ["late", { name: "v-${{ steps.v.outputs.n }}" }, ["stamp v-*"], []],
  ["late", { pattern: "v-*" }, ["stamp v-*"], []],
  ["unzip", { name: "v-1.tar" }, [], [`${none} v-1.tar`]],
  ["unzip", { pattern: "v*" }, ["zip v*"], []],
  ["after", { name: "dist-a" }, ["build dist-a"], []],
  ["after", { name: "other" }, [], [called]],
  ["after", {}, ["build *"], [`warning: ${called}`]],
])("the job %s downloads with %j", (job, given, expected, findings) => {
  const uploads = new Uploads(jobs);
  const said: string[] = [];
  const taken = uploads.taken(
    job,
    given,
    (message) => said.push(message),
    (message) => said.push(`warning: ${message}`),
  );
  const producers = taken.map(({ from }) => from.split(".")[1]);
  expect([taken.map(({ pattern }, index) => `${producers[index]} ${pattern}`), said]).toEqual([expected, findings]);
  expect(uploads.producersOf(job)).toEqual(producers);
});
