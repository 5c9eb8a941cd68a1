import { expect, test } from "vitest";
import { Uploads } from "./uploads.ts";

const upload = (name?: string) => ({ uses: "actions/upload-artifact@v4", with: { name } });
const jobs = {
  build: { strategy: { matrix: { os: [{ id: "a" }, { id: "b" }] } }, steps: [upload("dist-${{ matrix.os.id }}")] },
  docs: { needs: "build", steps: [{ run: "make" }, upload()] },
  stamp: { steps: [upload("v-${{ steps.v.outputs.n }}")] },
  take: { needs: ["docs"] },
  late: { needs: ["docs", "stamp"] },
};

test.each<[string, Record<string, string>, string[]]>([
  ["take", { name: "dist-b" }, ["jobs.build.artifacts.dist-b"]],
  ["take", { pattern: "d*-?" }, ["jobs.build.artifacts.dist-a", "jobs.build.artifacts.dist-b"]],
  [
    "take",
    { name: "" },
    ["jobs.build.artifacts.dist-a", "jobs.build.artifacts.dist-b", "jobs.docs.artifacts.artifact"],
  ],
  ["take", { name: "art${{ matrix.x }}" }, ["jobs.docs.artifacts.art${{ matrix.x }}"]],
  ["take", { name: "v-1" }, ["no job before this one leaves the artifact v-1"]],
  ["take", { pattern: "dist.a" }, ["no job before this one leaves the artifact dist.a"]],
  ["late", { name: "v-1" }, ["jobs.stamp.artifacts.v-1"]],
  ["late", { name: "v-${{ steps.v.outputs.n }}" }, ["jobs.stamp.artifacts.v-${{ steps.v.outputs.n }}"]],
  [
    "late",
    { pattern: "v-*" },
    ["the name of the artifact v-${{ steps.v.outputs.n }} is not known before its job runs"],
  ],
])("the job %s downloads with %j", (job, given, expected) => {
  const uploads = new Uploads(jobs);
  const said: string[] = [];
  const taken = uploads.taken(job, given, (message) => said.push(message)).map(({ from }) => from);
  expect([...taken, ...said]).toEqual(expected);
  expect(uploads.producersOf(job)).toEqual([...new Set(taken.map((from) => from.split(".")[1]))]);
});
