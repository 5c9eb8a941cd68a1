import { existsSync, fstatSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { readFileLimited, readStreamLimited } from "#system/read-limited.ts";
import type { InputFiles } from "../environment.ts";
import { download, downloadDirectory } from "./download-repository.ts";
import { changedFiles, inspectRepository } from "./repository.ts";

export const systemFiles: InputFiles = {
  async list(path) {
    const info = await stat(path);
    return info.isDirectory() ? readdir(path) : undefined;
  },
  read: readFileLimited,
  readInput: () => readStreamLimited(process.stdin),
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
  repositoryOf: inspectRepository,
  changedFiles,
  download,
  downloadDirectory,
};
