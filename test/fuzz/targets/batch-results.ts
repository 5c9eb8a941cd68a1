import assert from "node:assert/strict";
import fc from "fast-check";
import { putSegment } from "#add-ons/batches/agent/batch-results.ts";
import { endOf, failure, resultLine } from "#add-ons/batches/agent/item-result.ts";
import { readResults } from "#add-ons/batches/agent/read-results.ts";
import { firstSegmentOf } from "#api/batches/children.ts";
import { writeLedger } from "#api/batches/ledger.ts";
import { pageParser } from "#sdk/batches/page-parser.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { createMemoryStore } from "#stores/testing/memory-store.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { has, parseSelection, setOf } from "#util/index-set.ts";
import { isDeeper, maxJsonDepth } from "#util/json.ts";
import { mutatedText } from "../mutate.ts";
import { jsonText, oddValue } from "../mutate-json.ts";
import { defineTarget } from "../target.ts";

const chunks = 3;
const notes = ['v{"a":[9007199254740993,"}\\n"]}', 'e"failed"', "x0", "x1", "l"];
const sometimes = (text: fc.Arbitrary<string>) => fc.oneof({ weight: 3, arbitrary: fc.constant(undefined) }, text);

const item = fc.record({
  /** What the worker reports. User code can write any line here. */
  note: fc.oneof(
    fc.constantFrom(...notes),
    oddValue.map((value) => `v${jsonText(value)}`),
    mutatedText(notes, ["\r", "}", ',"index":0', "\\"]),
  ),
  stdout: fc.constantFrom("", "}\n", "}\\n", '"\xff'),
  chunk: fc.nat(chunks - 1),
});
const inputs = fc.record({
  items: fc.array(item, { minLength: 1, maxLength: 12 }),
  /** A slow store ends each page early. */
  tickMs: fc.constantFrom(0, 60_000),
  order: fc.constantFrom("index", "finished"),
  failed: fc.constantFrom("true", "false"),
  indexes: sometimes(fc.oneof(fc.constantFrom("0", "1-2,4"), mutatedText(["0-2,4"], [",", "-", "999999999"]))),
  cursor: sometimes(mutatedText(["1.0", "0.2", "1.0.2-3", "0-999999999"], [".", ",", "-", "9"])),
});

function resultOf({ note, stdout, chunk }: { note: string; stdout: string; chunk: number }, index: number) {
  const reported = Buffer.from(note.replaceAll("\n", "")).toString("latin1");
  const end = {
    ...(endOf(reported) ?? failure("WorkerFailed", "invalid")),
    stdout: { bytes: stdout },
  };
  const line = resultLine({ index, line: "item", isJson: false }, end, 1, { secrets: [], mask: String });
  const parsed = JSON.parse(line);
  assert.equal(parsed.index, index);
  assert(!isDeeper(parsed.value, maxJsonDepth), "the value is nested too deeply for clients");
  return { index, chunk, line, isFailed: end.error !== undefined };
}

type Result = ReturnType<typeof resultOf>;

const indexesIn = (results: readonly Result[], isFailed: boolean) =>
  setOf(results.filter((result) => result.isFailed === isFailed).map(({ index }) => index));

async function storeBatch(results: readonly Result[]) {
  const store = createMemoryStore({
    owner: { clusterUid: "c", namespace: "n" },
    random: seededRandom(1),
    now: () => 0,
  });
  const bySegment = Map.groupBy(results, ({ chunk }) => firstSegmentOf(chunk));
  for (const [number, own] of bySegment) {
    const lines = Buffer.from(own.map(({ line }) => `${line}\n`).join(""));
    await putSegment(store, "u", number, {
      attempt: 1,
      succeeded: indexesIn(own, false),
      failed: indexesIn(own, true),
      lines,
    });
  }

  const segments = setOf([...bySegment.keys()].sort((a, b) => a - b));
  const ledger = writeLedger({
    pending: [],
    failed: indexesIn(results, true),
    segments,
    chunks: [],
    nextChunk: chunks,
  });
  return { store, batch: { uid: "u", attempt: 1, completions: results.length, hasEnded: true, ledger } };
}

export const batchResults = (read = readResults) =>
  defineTarget({
    name: "batch-results",
    holds:
      "whatever workers report, a query returns each selected result once and unchanged, or is rejected as invalid",
    outcomes: ["read", "rejected"],
    sliceRuns: 150,
    inputs,
    async check({ items, order, failed, indexes, cursor, tickMs }) {
      let ticks = 0;
      const clock = { monotonic: () => tickMs * ticks++ };
      const results = items.map(resultOf);
      const { store, batch } = await storeBatch(results);
      const parse = pageParser();
      const lines: string[] = [];
      try {
        for (let next = cursor, done = false; !done; ) {
          const query = { order, failed, ...(indexes && { indexes }), ...(next && { cursor: next }) };
          const page = parse(Buffer.from(JSON.stringify(await read(store, { ...batch, query }, clock))));
          lines.push(...(page.lines ?? []));
          ({ cursor: next, done } = page);
        }
      } catch (error) {
        if (error instanceof ArtifactInvalidError && (indexes || cursor)) return "rejected";
        // A cursor can claim that the segment of a result has been searched.
        if (cursor && String(error).includes("is not in the artifact store")) return "rejected";
        throw error;
      }

      const expected = results
        .filter(({ index }) => !indexes || has(parseSelection(indexes) ?? [], index))
        .filter(({ isFailed }) => isFailed || failed === "false")
        .map(({ line }) => line)
        .filter((line) => !cursor || lines.includes(line)); // a cursor can skip any results
      if (order === "index") assert.deepEqual(lines, expected);
      else assert.deepEqual(lines.sort(), expected.sort());
      return "read";
    },
  });
