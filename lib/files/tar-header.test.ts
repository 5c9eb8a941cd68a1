import fc from "fast-check";
import { Header } from "tar";
import { expect, test } from "vitest";
import { tarHeader } from "./tar-header.ts";

test("a plain header has the same bytes as in the tar package, so digests are stable", () => {
  const entries = fc.record({ path: fc.stringMatching(/^[\w .-]{1,99}$/), mode: fc.nat(0o777), size: fc.nat() });
  fc.assert(
    fc.property(entries, fc.nat(), (entry, seconds) => {
      const expected = Buffer.alloc(512);
      new Header({ ...entry, type: "File", uid: 0, gid: 0, mtime: new Date(seconds * 1000) }).encode(expected);
      expect(tarHeader({ ...entry, type: "File", modifiedAt: seconds * 1000 }).toString()).toBe(expected.toString());
    }),
  );
});
