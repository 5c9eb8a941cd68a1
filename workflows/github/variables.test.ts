import { expect, test } from "vitest";
import { fixedIn, placedIn, withInlinedEnv } from "./variables.ts";

test("a variable keeps the value of the file unless a step may write it or it has the workspace in it", () => {
  const all = [{ env: { A: 1, B: 1 } }, { env: { S: "${{ secrets.S }}", W: "${{ github.workspace }}/x" } }];
  expect(placedIn(...all, undefined)).toEqual(["W"]);
  expect(fixedIn(all, [{ run: "echo $B" }, { uses: "actions/checkout@v4" }])).toEqual(["A", "B", "S"]);
  expect(fixedIn(all, [{ run: "x" }, { run: "echo A=2 B=2 S=2 >> $GITHUB_ENV" }])).toEqual(["S"]);
  expect(fixedIn(all, [{ run: "echo B=2 >> $GITHUB_ENV" }])).toEqual(["A", "S"]);
  expect(fixedIn(all, [{ uses: "./own" }])).toEqual(["S"]);
});

test("values are written in under names that no shell takes, and in the names of artifacts", () => {
  const text = "${{ env.A }} ${{env.a-b}} ${{ env.c-d }} ${{ runner.os }}";
  const steps = [
    { uses: "actions/upload-artifact@v4", env: { A: 3 }, with: { name: text, path: text } },
    { uses: "./own", with: { name: text } },
  ];
  const elsewhere = "${{ env.A }} 2 ${{ env.c-d }} ${{ runner.os }}";
  expect(withInlinedEnv({ env: { A: 1, "a-b": 2 }, steps }).steps).toMatchObject([
    { with: { name: "3 2 ${{ env.c-d }} Linux", path: elsewhere } },
    { with: { name: elsewhere } },
  ]);
});
