/**
 * Copies the version in package.json to the files that must repeat it. The image tags follow the `appVersion` of the
 * charts.
 */
import { readFileSync } from "node:fs";
import manifest from "../package.json" with { type: "json" };

const chartVersions = /(?<=^(?:version|appVersion): ).+/gm;

/** Each pattern matches the versions in its file. The rest of the file is written by hand, or by npm. */
const copies: Readonly<Record<string, RegExp>> = {
  "charts/kruntimes/Chart.yaml": chartVersions,
  "charts/kruntimes-runtimes/Chart.yaml": chartVersions,
  "package-lock.json": /(?<="name": "kruntimes",\s+"version": ")[^"]+/g,
  "sdk/python/pyproject.toml": /(?<=^version = ")[^"]+/gm,
};

export function renderVersions(): Map<string, string> {
  return new Map(
    Object.entries(copies).map(([path, pattern]) => {
      const text = readFileSync(new URL(`../${path}`, import.meta.url), "utf8");
      if (text.search(pattern) === -1) throw new Error(`${path} has no version that matches ${pattern}`);
      return [path, text.replace(pattern, manifest.version)];
    }),
  );
}
