import { readFileSync } from "node:fs";

const generatedTable = /(?<=<!-- `npm run generate` writes this table\. -->\n\n)(\|.*\n)+/;

/** Returns a handwritten page, by its path, with a new version of its one generated table. */
export function withGeneratedTable(page: string, table: string): Map<string, string> {
  const text = readFileSync(new URL(`../../${page}`, import.meta.url), "utf8");
  if (!generatedTable.test(text))
    throw new Error(`${page} has lost its generated table, or the comment above that table`);
  return new Map([[page, text.replace(generatedTable, () => table)]]);
}
