import { expect, test } from "vitest";
import { type ToolName, versionInFile } from "./version-files.ts";
import { goRange, nodeRange, npmRangeFor, rustToolchain, satisfies, versionIn } from "./versions.ts";

test.each([
  ["v20.1.0\n", "20.1.0"],
  ["go version go1.22 linux/amd64", "1.22.0"],
  ["3.14.0rc1", "3.14.0-rc.1"],
  ["rustc 1.97.0-nightly (abc 2026-04-14)", "1.97.0-nightly"],
  ["ruby 3.1.2p20 (2022-04-12)", "3.1.2"],
  ["10.14.0-0", "10.14.0-0"],
  ["none", undefined],
])("the version in %j is %s", (text, version) => {
  expect(versionIn(text)).toBe(version);
});

test.each([
  ["3.10.4", "3.1", false],
  ["20.1.0", "v20.x", true],
  ["3.12.1", ">=3.9, <4, !=3.11.*", true],
  ["3.11.1", ">=3.9, <4, !=3.11.*", false],
  ["3.12.1", "~=3.10", true],
  ["3.12.1", "~=3.10.2", false],
  ["0.5.1", "==0.5.*", true],
  ["3.14.0-rc.1", "3.14", false],
  ["3.14.0-rc.1", "3.14.0rc1", true],
  ["22.0.0", "22-nightly", false],
  ["22.0.0", "22.0.0-nightly2024", false],
  ["1.2.0", "canary", false],
])("%s satisfies %j: %s", (version, range, expected) => {
  expect(satisfies(version, range)).toBe(expected);
});

test("aliases follow the release schedules", () => {
  const june = new Date("2025-06-01");
  const december = new Date("2025-12-01");
  const node = ["lts/*", "lts/-1", "lts/Iron", "latest", "lts/unknown"].map((alias) => nodeRange(alias, june));
  expect(node).toEqual(["22", "20", "20", "*", "lts/unknown"]);
  expect(nodeRange("lts/*", december)).toBe("24");
  expect([goRange("stable", june), goRange("oldstable", december)]).toEqual([">=1.24", "1.24"]);
  const rust = ["stable minus 2 releases", "stable 1 year ago", "beta"].map((name) =>
    rustToolchain(name, june.getTime()),
  );
  expect(rust).toEqual(["1.85", "1.78", "beta"]);
  expect(["16.20.2", "18.20.8", "24.1.0"].map(npmRangeFor)).toEqual(["<=8", "<=10", "<=11"]);
});

test.each<[ToolName, string, string, string | undefined]>([
  ["node", ".nvmrc", "# pinned\nlts/iron\n", "lts/iron"],
  ["node", ".tool-versions", "python 3.12\nnodejs v20.1.0", "20.1.0"],
  ["node", "package.json", '{"engines": {"node": ">=18"}, "volta": {"node": "20.1.0"}}', "20.1.0"],
  ["node", "package.json", '{"devEngines": {"runtime": [{"name": "node", "version": "22"}]}}', "22"],
  ["node", "package.json", "{}", undefined],
  ["node", "mise.toml", '[tools]\nnode = { version = "22" }', "22"],
  ["bun", "package.json", '{"packageManager": "bun@1.2.0"}', "1.2.0"],
  ["python", ".python-version", "3.11\n3.12 # default\n", "3.11\n3.12"],
  ["python", "pyproject.toml", '[project]\nversion = "2.0"\nrequires-python = ">=3.9"', ">=3.9"],
  ["python", "pyproject.toml", '[tool.poetry.dependencies]\npython = "^3.10"', "^3.10"],
  ["go", "go.mod", "module m\n\ngo 1.21\n", "1.21"],
  ["go", "go.mod", "go 1.21\ntoolchain go1.22.3\n", "1.22.3"],
  ["java", ".sdkmanrc", "java=21.0.2-tem", "21.0.2"],
  ["uv", "pyproject.toml", '[tool.uv]\nrequired-version = ">=0.5"', ">=0.5"],
  ["uv", "pyproject.toml", '[dependency-groups]\ndev = ["uvicorn==1", "uv==0.6.1"]', "==0.6.1"],
  ["uv", "uv.lock", '[[package]]\nname = "uv"\nversion = "0.7.2"', "0.7.2"],
  ["uv", "requirements.txt", "uvloop==1\nuv==0.6.1 \\\n  --hash=sha256:0", "==0.6.1"],
])("the version of %s is read from %s (%#)", (tool, file, text, version) => {
  expect(versionInFile(tool, file, text)).toBe(version);
});
