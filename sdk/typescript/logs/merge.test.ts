import { expect, test } from "vitest";
import { mergeByTime, type ReplicaLogItem, replicaPrefixer } from "./merge.ts";

const item = (replica: string, message: string, more: Partial<ReplicaLogItem> = {}): ReplicaLogItem => ({
  replica,
  message,
  attempt: 1,
  stream: "stdout",
  time: message,
  ...more,
});

async function* log(...batches: string[]) {
  for (const batch of batches) yield [...batch].map((time) => item("a", time));
}

test("logs are merged by time, however they are divided into batches", async () => {
  const merged = await Array.fromAsync(mergeByTime([log("14", "", "78"), log(), log("2", "3569")]));
  expect(
    merged
      .flat()
      .map(({ message }) => message)
      .join(""),
  ).toBe("123456789");
});

test("each line has one prefix, even if another replica interrupts it or it is binary", () => {
  const items = [
    item("a", "one ", { partial: true }),
    item("a", "two ", { partial: true }),
    item("b", btoa("\xff"), { encoding: "base64" }),
    item("a", "three"),
  ].flatMap(replicaPrefixer());
  const text = items.map(
    ({ message, encoding, partial }) => (encoding ? atob(message) : message) + (partial ? "" : "\n"),
  );
  expect(text.join("")).toBe("[a] one two \n[b] \xff\n[a] three\n");
});
