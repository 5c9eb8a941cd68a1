import { readFile } from "node:fs/promises";

/** Reads a whole file, such as a source file of the page or a file that the console is configured with. */
export const readBytes = (path: string): Promise<Uint8Array> => readFile(path);

export const readText = (path: string): Promise<string> => readFile(path, "utf8");
