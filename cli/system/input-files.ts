import { existsSync, fstatSync } from "node:fs";
import { readdir, readFile, stat } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { buffer } from "node:stream/consumers";
import type { InputFiles } from "../environment.ts";
import { download, downloadDirectory } from "./download-repository.ts";
import { changedFiles, commitStatus, repositoryOf } from "./repository.ts";

export const systemFiles: InputFiles = {
  async list(path) {
    const info = await stat(path);
    return info.isDirectory() ? readdir(path) : undefined;
  },
  read: (path) => readFile(path),
  async readInput() {
    return buffer(process.stdin);
  },
  hasInput() {
    try {
      const input = fstatSync(0);
      return input.isFIFO() || (input.isFile() && input.size > 0);
    } catch {
      // The parent process closed standard input.
      return false;
    }
  },
  hasProgram: (name) => (process.env.PATH ?? "").split(delimiter).some((each) => existsSync(join(each, name))),
  repositoryOf,
  commitStatus,
  changedFiles,
  download,
  downloadDirectory,
};
