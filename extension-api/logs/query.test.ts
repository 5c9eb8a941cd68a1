import { expect, test } from "vitest";
import { parseLogQuery } from "./query.ts";

const defaults = { follow: false, tailLines: 100, cursor: undefined, attempt: undefined, sinceMs: undefined };

const good: Record<string, { query: Record<string, string>; want: object }> = {
  "no parameters": { query: {}, want: {} },
  "a stream": { query: { follow: "true" }, want: { follow: true } },
  "a stream, as a number": { query: { follow: "1" }, want: { follow: true } },
  "no stream": { query: { follow: "false" }, want: {} },
  "a record count": { query: { tailLines: "20" }, want: { tailLines: 20 } },
  "the maximum record count": { query: { tailLines: "500" }, want: { tailLines: 500 } },
  "more than the maximum": { query: { tailLines: "501" }, want: { tailLines: 500 } },
  "a cursor makes tailLines meaningless": { query: { cursor: "c", tailLines: "x" }, want: { cursor: "c" } },
  "an empty cursor is ignored": { query: { cursor: "" }, want: {} },
  "one attempt": { query: { attempt: "3" }, want: { attempt: 3 } },
  "since a time": { query: { sinceTime: "1970-01-01T00:00:01Z" }, want: { sinceMs: 1000 } },
};

test.each(Object.entries(good))("%s", (_, { query, want }) => {
  expect(parseLogQuery(query)).toEqual({ ...defaults, ...want });
});

const bad: Record<string, { query: Record<string, string>; expectedMessage: string }> = {
  "no records": { query: { tailLines: "0" }, expectedMessage: 'tailLines must be a positive integer, not "0"' },
  "a negative number": { query: { tailLines: "-1" }, expectedMessage: "tailLines must be a positive integer" },
  "a fraction": { query: { tailLines: "1.5" }, expectedMessage: "tailLines must be a positive integer" },
  "a word": { query: { tailLines: "all" }, expectedMessage: "tailLines must be a positive integer" },
  "an empty number": { query: { tailLines: "" }, expectedMessage: "tailLines must be a positive integer" },
  "attempt 0": { query: { attempt: "0" }, expectedMessage: "attempt must be a positive integer" },
  "a follow that is invalid": { query: { follow: "yes" }, expectedMessage: 'follow must be true or false, not "yes"' },
  "a time that is invalid": { query: { sinceTime: "yesterday" }, expectedMessage: 'not "yesterday"' },
  "a parameter that does not exist": {
    query: { tail: "5" },
    expectedMessage: 'unknown query parameter "tail"; the supported parameters are follow, tailLines',
  },
};

test.each(Object.entries(bad))("rejected: %s", (_, { query, expectedMessage }) => {
  expect(() => parseLogQuery(query)).toThrowError(
    expect.objectContaining({ code: 400, message: expect.stringContaining(expectedMessage) }),
  );
});
