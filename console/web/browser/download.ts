import { after } from "./clock.ts";

/** How long the browser gets to read the file's contents, in milliseconds. */
const keepMs = 60_000;

/** Saves strings as one file in the user's download folder. */
export function download(fileName: string, parts: string[]): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts, { type: "text/plain" }));
  link.download = fileName;
  link.click();
  after(keepMs, () => URL.revokeObjectURL(link.href));
}
