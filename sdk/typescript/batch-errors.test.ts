import { expect, test } from "vitest";
import type { ItemResult } from "#api/gateway/batches.ts";
import { ErrorGrouper } from "./batch-errors.ts";

type Failure = Omit<ItemResult, "index">;

const thrown = (item: string, message: string): Failure => ({ error: { reason: "HandlerFailed", message, item } });
const exited = (item: string, output: Failure): Failure => ({
  ...output,
  error: { reason: "ExitNonZero", message: "exit code 1", item },
});

function summaryOf(failures: readonly Failure[], failed?: number) {
  const grouper = new ErrorGrouper();
  for (const [index, failure] of failures.entries()) grouper.add({ index, ...failure });
  return grouper.summary(failed);
}

test.each([
  ["the item", thrown("alpha", "no host alpha"), thrown("e", "no host e")],
  ["an item with spaces and symbols", thrown("a (b", "bad name 'a (b'"), thrown("c++", "bad name 'c++'")],
  ["a field of the item", thrown('{"user":"ann"}', "no user ann"), thrown('{"user":"bo"}', "no user bo")],
  ["the item's file name", thrown("in/a b.png", "a b.png is empty"), thrown("in/c.png", "c.png is empty")],
  ["a number in the item", thrown('{"n":1}', "line 1: no part1"), thrown('{"n":2}', "line 1: no part2")],
  ["times and durations", thrown("a", "10:00:01 took 1.5s"), thrown("b", "10:00:07 took 20s")],
  ["progress on stdout", exited("a", { stdout: "read 17 rows" }), exited("b", { stdout: "read 230 rows" })],
  ["data", exited("a", { stdout: "x", stderr: "Error: no" }), exited("b", { stdout: "y", stderr: "Error: no" })],
  ["progress", exited("a", { stderr: "read 17 rows\nno key" }), exited("b", { stderr: "read 230 rows\nno key" })],
])("messages that differ only in %s form one group", (_, first, second) => {
  expect(summaryOf([first, second]).groups.map(({ count }) => count)).toEqual([2]);
});

test("different causes form separate groups, largest first, with three examples", () => {
  const frequent = ["1", "2", "3", "4"].map((item) => thrown(item, "KeyError: 'age'"));
  const { groups, others } = summaryOf([thrown("0", "KeyError: 'name'"), { value: 1 }, ...frequent]);
  expect(groups.map(({ message, count, examples }) => [message, count, examples.map(({ index }) => index)])).toEqual([
    ["KeyError: 'age'", 4, [2, 3, 4]],
    ["KeyError: 'name'", 1, [0]],
  ]);
  expect(others).toBe(0);
});

test("the cause of a failed command is its final message", () => {
  const { groups } = summaryOf([
    exited("a", { stderr: "connecting\nconnection refused\n" }),
    exited("b", { stdout: "Error: disk full\nbye\n" }),
    exited("c", { stdout: "some data\n" }),
  ]);
  expect(groups.map(({ message }) => message)).toEqual([
    "connection refused (exit code 1)",
    "Error: disk full (exit code 1)",
    "some data (exit code 1)",
  ]);
});

test("rare causes and unread items are counted, and do not hide a frequent cause", () => {
  const word = (number: number) => String(number).replace(/\d/g, (digit) => "abcdefghij".charAt(Number(digit)));
  const rare = Array.from({ length: 1000 }, (_, number) => thrown("0", word(number)));
  const frequent = thrown("0", "out of stock");
  const { groups, others } = summaryOf([...rare.slice(0, 100), frequent, ...rare.slice(100), frequent], 2000);
  expect(groups).toHaveLength(20);
  expect(groups[0]).toMatchObject({ message: "out of stock", count: 2 });
  expect(others).toBe(2000 - 21);
});

const make = "make: *** [Makefile:2: all] Error 1";
const recursive = `compilation terminated.\nmake[2]: *** [a.o] Error 1\nmake[1]: *** [all] Error 2\n${make}`;

test.each([
  ["psycopg2", thrown("a", "No module named 's3fs'"), thrown("b", "No module named 'psycopg2'")],
  ["/etc/b", thrown("x", "cannot open /etc/a"), thrown("y", "cannot open /etc/b")],
  ["503", thrown("0", "HTTP 500"), thrown("3", "HTTP 503")],
  ["disk full", exited("a", { stderr: `no compiler\n${make}` }), exited("b", { stderr: `disk full\n${make}` })],
  [
    "disk full",
    exited("a", { stdout: "no compiler", stderr: make }),
    exited("b", { stdout: "disk full", stderr: make }),
  ],
  ["libfoo 3", exited("a", { stderr: `needs libfoo 2\n${make}` }), exited("b", { stderr: `needs libfoo 3\n${make}` })],
  ["bar.h", exited("a", { stderr: `no foo.h\n${recursive}` }), exited("b", { stderr: `no bar.h\n${recursive}` })],
  ["expired", exited("a", { stdout: "disk is full" }), exited("b", { stdout: "password expired" })],
  [
    "expired",
    exited("a", { stdout: "disk is full", stderr: "warning: deprecated" }),
    exited("b", { stdout: "password expired", stderr: "warning: deprecated" }),
  ],
  ["Error: b", exited("x", { stdout: "Error: a", stderr: "bye" }), exited("y", { stdout: "Error: b", stderr: "bye" })],
])("the different cause %s is shown", (cause, first, second) => {
  expect(summaryOf([first, first, second]).groups).toMatchObject([
    { count: 2 },
    { count: 1, message: expect.stringContaining(cause) },
  ]);
});
