/** The tests that the archive must pass on each database. */
import { expect, test } from "vitest";
import { buildTemplateSnapshot } from "#workflows/templates/snapshot.ts";
import { type Archive, type ArchiveQuery, InvalidQueryError } from "../port.ts";
import { archiveRecord, recordWithInputs, stepRun } from "./records.ts";

/** @param current returns an archive that is empty at the start of each test */
export function testArchiveContract(current: () => Archive): void {
  const put = (...args: Parameters<typeof archiveRecord>) => current().put("ns", archiveRecord(...args));
  const find = (name: string, scope = "ns") => current().find(scope, { kind: "WorkflowRun", name });

  /** Reads all pages. */
  async function names(query: Partial<ArchiveQuery> = {}): Promise<string> {
    const page = await current().list({ namespaceUid: "ns", limit: 1, ...query });
    const rest = page.continue ? await names({ ...query, continue: page.continue }) : "";
    return page.items.map(({ workflowRun }) => workflowRun.metadata.name).join("") + rest;
  }

  test("a record is found unchanged by each of its objects, only in its namespace", async () => {
    const record = archiveRecord("a", {
      spec: { inputs: { odd: "\u0000\ud800'é".repeat(5000) } },
      calledRuns: [archiveRecord("called").workflowRun],
      runs: Array.from({ length: 400 }, (_, index) => stepRun(`step-${index}`)),
    });
    await current().put("ns", record);
    expect(await find("a")).toEqual(record);
    expect(await find("called")).toEqual(record);
    expect(await current().find("ns", { kind: "Run", uid: "uid-step-399" })).toEqual(record);
    expect(await current().find("ns", { kind: "Run", uid: "uid-step-1", name: "step-2" })).toBeUndefined();
    expect(await find("step-1")).toBeUndefined();
    expect(await find("a", "other")).toBeUndefined();
  });

  test("a reused name finds the newest run", async () => {
    await put("a", { created: 2000, metadata: { uid: "new" } });
    await put("a");
    expect((await find("a"))?.workflowRun.metadata.uid).toBe("new");
  });

  test("concurrent and late writes leave one record, with the latest attempt and all steps", async () => {
    const first = () => put("a", { status: { phase: "Failed" }, runs: [stepRun("one")] });
    await Promise.all([first(), first(), first()]);
    await put("a", { status: { attempt: 2 }, runs: [stepRun("two")] });
    await first();
    expect([await names(), await names({ phase: "Failed" })]).toEqual(["a", ""]);
    expect((await find("a"))?.runs).toEqual([stepRun("one"), stepRun("two")]);
  });

  test("a large run whose pages were deleted does not replace its complete jobs", async () => {
    const jobs = { "test.0": { phase: "Succeeded" } } as const;
    await put("a", { status: { jobs } });
    await put("a", { status: { jobs: {}, jobDetails: { pages: ["deleted"], recent: "{}" } } });
    expect((await find("a"))?.workflowRun).toEqual(archiveRecord("a", { status: { jobs } }).workflowRun);
  });

  test("filters can be combined, and pages lose no runs that have the same creation time", async () => {
    await put("a", { metadata: { labels: { team: "x" } }, spec: { inputs: { size: 3 } } });
    await put("b", { metadata: { labels: { team: "y" } }, status: { phase: "Failed", reason: "Stopped" } });
    await put("c", { created: 2000, spec: { workflowRef: { name: "test" } }, status: { phase: "Failed" } });
    await current().put("other", archiveRecord("d", { created: 3000 }));
    const cases: [Partial<ArchiveQuery>, string][] = [
      [{}, "cba"],
      [{ name: "b" }, "b"],
      [{ uid: "uid-c" }, "c"],
      [{ uid: "uid-d" }, ""],
      [{ nameContains: "a" }, "a"],
      [{ nameContains: "%" }, ""],
      [{ workflow: "build" }, "ba"],
      [{ workflow: "build", phase: "Failed" }, "b"],
      [{ reason: "Stopped" }, "b"],
      [{ since: 2000 }, "c"],
      [{ until: 2000 }, "ba"],
      [{ since: 1000.001 }, "c"],
      [{ until: 1000.001 }, "ba"],
      [{ inputs: { size: "3" }, workflow: "build" }, "a"],
      [{ labelSelector: "team" }, "ba"],
      [{ labelSelector: "!team" }, "c"],
      [{ labelSelector: "team!=x" }, "cb"],
      [{ labelSelector: "team in (x,y,x)" }, "ba"],
      [{ labelSelector: "team in (x,y)", phase: "Failed" }, "b"],
      [{ labelSelector: "team,team notin (y,z)" }, "a"],
      [{ namespaceUid: undefined, phase: "Succeeded" }, "da"],
    ];
    for (const [query, expected] of cases) expect(await names(query), JSON.stringify(query)).toBe(expected);
    for (const query of [{ labelSelector: "a in" }, { labelSelector: "a>1" }, { continue: "x" }]) {
      await expect(names(query)).rejects.toThrow(InvalidQueryError);
    }
  });

  test("a search matches a part of the name, of the title or of the Workflow's name, and nothing else", async () => {
    await put("a", { status: { displayName: 'Über "Q3" [eu], 100% 🎉' }, spec: { inputs: { odd: "\u0000\ud800" } } });
    await put("x", { spec: { workflowRef: { name: "nightly-load" }, inputs: { displayName: "über" } } });
    const cases = {
      üBER: "a",
      '"q3" [EU], 100% 🎉': "a",
      "LY-lo": "x",
      X: "x",
      l: "xa",
      "*": "",
      "?": "",
      ".": "",
      "\\": "",
    };
    for (const [search, expected] of Object.entries(cases)) expect(await names({ search }), search).toBe(expected);
  });

  test("the input filter sees defaults and the values of a Retry", async () => {
    const record = archiveRecord("a", { spec: { inputs: { size: "1" } }, status: { inputs: { size: "2" } } });
    const snapshot = buildTemplateSnapshot(record.workflowRun, {
      metadata: { name: "build", uid: "w" },
      spec: {
        inputs: { size: { default: "1" }, region: { default: "eu" } },
        jobs: { a: { "runs-on": "bash", steps: [{ name: "s", run: "true" }] } },
      },
    });
    await current().put("ns", { ...record, snapshot: { ...snapshot, metadata: { ...snapshot.metadata, uid: "s" } } });
    expect(await names({ inputs: { size: "2", region: "eu" } })).toBe("a");
    expect(await names({ inputs: { size: "1" } })).toBe("");
  });

  test("the input filter finds the values that the jobs saw", async () => {
    await current().put("ns", recordWithInputs("a"));
    const inputs = { dry: "false", count: "0", note: "", size: "small", force: "true", limit: "3" };
    expect(await names({ inputs })).toBe("a");
    expect(await names({ inputs: { force: "yes" } })).toBe("a");
    expect(await names({ inputs: { force: "false" } })).toBe("");
    expect(await current().reindex(undefined, 10)).toEqual({ updated: 0 });
  });

  test("store entries are referenced until their record expires or is deleted", async () => {
    const referenced = (namespace = "default") => current().referencedEntries(namespace, ["uid-x", "uid-y", "uid-z"]);
    await put("a", { runs: [stepRun("x")] });
    await put("b", { runs: [stepRun("y")], created: 9000 });
    expect([await referenced(), await referenced("other")]).toEqual([["uid-x", "uid-y"], []]);
    expect(await current().expire(5000, 10, ["uid-a"])).toEqual([]);
    expect(await current().expire(5000, 10, [])).toMatchObject([{ name: "a", uid: "uid-a" }]);
    expect(await current().delete("other", "uid-b")).toBe(false);
    expect(await referenced()).toEqual(["uid-y"]);
    expect(await current().delete("ns", "uid-b")).toBe(true);
    expect([await referenced(), await names()]).toEqual([[], ""]);
  });

  test("another archive, or an older copy, neither changes nor reports what is unreferenced", async () => {
    await put("a");
    const { uid, revision } = await current().identity();
    for (const [expected, message] of [
      [{ uid: "other", revision }, "this cluster uses archive other"],
      [{ uid, revision: revision + 1 }, "older copy"],
    ] as const) {
      await expect(current().referencedEntries("default", ["x"], expected)).rejects.toThrow(message);
      await expect(current().expire(5000, 10, [], expected)).rejects.toThrow(message);
      await expect(current().put("ns", archiveRecord("b"), expected)).rejects.toThrow(message);
    }

    expect(await names()).toBe("a");
  });

  test("new labels replace the old ones, and do not bring a deleted run back", async () => {
    await put("a", { metadata: { labels: { old: "1" } } });
    for (const name of ["a", "b"])
      await current().relabel(archiveRecord(name, { metadata: { labels: { new: "1" } } }).workflowRun);
    expect([await names({ labelSelector: "old" }), await names({ labelSelector: "new" })]).toEqual(["", "a"]);
  });

  test("the runs of a deleted namespace can be moved to its successor", async () => {
    await put("a");
    await put("b");
    await current().reassign("ns", "new");
    expect([await names(), await names({ namespaceUid: "new" })]).toEqual(["", "ba"]);
    expect(await current().namespaceUids("default")).toEqual([{ uid: "new", runs: 2, lastFinished: 2000 }]);
  });
}
