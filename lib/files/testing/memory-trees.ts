import { readAll } from "#files/bytes.ts";
import type { Files } from "#files/port.ts";
import type { FoundEntry, Trees } from "#files/trees.ts";

/** {@link Trees} for simulated volumes. It handles only files and directories. */
export function memoryTrees(files: Files): Trees {
  async function* read(directory: string, prefix = ""): AsyncGenerator<FoundEntry> {
    for (const { name, kind, mode, modifiedAt, sizeBytes } of await files.list(directory, Number.MAX_SAFE_INTEGER)) {
      const entry = { path: prefix + name, mode, modifiedAt };
      if (kind === "Directory") {
        yield { ...entry, kind, sizeBytes: 0 };
        yield* read(`${directory}/${name}`, `${entry.path}/`);
      } else if (kind === "File") {
        const content = Buffer.from(await files.readFile(`${directory}/${name}`, sizeBytes));
        yield { ...entry, kind, sizeBytes, read: async (buffer, position) => content.copy(buffer, 0, position) };
      }
    }
  }
  return {
    read,
    write: async (directory) => ({
      async add({ path, kind, mode }, content) {
        if (kind === "Directory") await files.makeDirectory(`${directory}/${path}`, mode);
        else await files.writeFile(`${directory}/${path}`, await readAll(content), mode);
      },
      async close() {},
    }),
  };
}
