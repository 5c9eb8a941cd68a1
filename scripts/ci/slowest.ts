/** Prints the slowest test files in the given Vitest JSON reports. */
import { existsSync, readFileSync } from "node:fs";
import { relative } from "node:path";

interface FileResult {
  readonly name: string;
  readonly startTime: number;
  readonly endTime: number;
}

const files = process.argv
  .slice(2)
  .filter((path) => existsSync(path))
  .flatMap((path): FileResult[] => JSON.parse(readFileSync(path, "utf8")).testResults)
  .map(({ name, startTime, endTime }) => ({ name, seconds: (endTime - startTime) / 1000 }))
  .sort((a, b) => b.seconds - a.seconds);
for (const { name, seconds } of files.slice(0, 20))
  console.log(`${seconds.toFixed(0).padStart(5)} s  ${relative(".", name)}`);
