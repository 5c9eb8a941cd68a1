/** Checks that the guides are consistent with each other and with the commands and examples. */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { exitCodeMeanings } from "#cli/exit-codes.ts";
import { kindLifecycles, lifecycles } from "#machines/index.ts";
import { root } from "./support/krt.ts";

/** Codes and meanings in the guide's section on exit codes. A command's own section can list the causes of its codes. */
function exitCodesOf(markdown: string) {
  const section = markdown.split(/^## /m).find((text) => text.startsWith("Exit codes")) ?? "";

  return [...section.matchAll(/^\| (\d+) +\| (.+?) +\|$/gm)].map(([, code, meaning]) => [
    Number(code),
    meaning?.replaceAll("`", ""),
  ]);
}

test("the exit codes in the guides match the command", async () => {
  const all = exitCodeMeanings.map((row) => [...row]);
  expect(exitCodesOf(await readFile(join(root, "docs/reference/krt.md"), "utf8"))).toEqual(all);
});

test("the README counts the statecharts, and names the kinds whose statecharts the API server enforces", async () => {
  const readme = (await readFile(join(root, "README.md"), "utf8")).replace(/\s+/g, " ");
  const [, all, enforced, kinds = ""] =
    /execute (\d+) statecharts.*? enforces (\d+) of them: (.*?)\./.exec(readme) ?? [];
  expect([all, enforced].map(Number)).toEqual([lifecycles.length, kindLifecycles.length]);
  expect(kinds.match(/\b[A-Z]\w+/g)?.sort()).toEqual(kindLifecycles.map(({ kind }) => kind).sort());
});

test("the guides, kubectl explain and the chart's notes warn about shared workspaces", async () => {
  const paths = [
    "docs/concepts/workspaces.md",
    "docs/concepts/overview.md",
    "crds/kruntimes.io_persistentworkspaces.yaml",
    "crds/kruntimes.io_runs.yaml",
    "charts/kruntimes/templates/NOTES.txt",
  ];
  for (const path of paths) {
    const text = (await readFile(join(root, path), "utf8")).replace(/\s+/g, " ");
    expect(text, path).toMatch(
      /workspace[^.]* (does not isolate its users|is no isolation between hostile users|.*trust each other: .*no isolation between hostile users)/,
    );
  }
});

test("every manifest in the workspaces and scheduling guides appears in a tested example", async () => {
  const files = await readdir(join(root, "examples"), { recursive: true });
  const manifests = files.filter((file) => file.endsWith(".yaml"));
  const texts = await Promise.all(manifests.map((file) => readFile(join(root, "examples", file), "utf8")));
  const pages = ["docs/concepts/workspaces.md", "docs/concepts/scheduling.md"];
  const guide = (await Promise.all(pages.map((page) => readFile(join(root, page), "utf8")))).join("\n");
  const blocks = [...guide.matchAll(/^```yaml\n([\s\S]*?)^```$/gm)].map(([, block = ""]) => block);
  expect(blocks.length).toBeGreaterThan(5);
  expect(blocks.filter((block) => !texts.some((text) => text.includes(block)))).toEqual([]);
});
