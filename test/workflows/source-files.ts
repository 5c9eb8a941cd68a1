/** A generated `source.path` describes the files of the folder, as in `CODE rates.csv=v2`. */
import { sourceFile } from "./facts.ts";

/** Returns the content of each file, by path. */
export function filesOf(path: string): Record<string, string> {
  const [code = "", ...others] = path.split(" ");
  return { [sourceFile]: code, ...Object.fromEntries(others.map((file) => file.split("="))) };
}

export const pathOf = ({ [sourceFile]: code, ...others }: Readonly<Record<string, string>>): string =>
  [code, ...Object.entries(others).map((file) => file.join("="))].join(" ");

/** Every script opens the code file, and some scripts open one of these. */
export const dataFiles = ["rates.csv", "money.py", "report.sql"] as const;
