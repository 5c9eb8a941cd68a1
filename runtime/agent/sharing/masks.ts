import { workspaceLayout } from "#files/layout.ts";
import type { AgentDeps } from "#runtime/agent/deps.ts";

/** The total size of the values that the Runs of one workspace may register with `::add-mask::`. */
const maxBytes = 256 * 1024;
const maxLines = 1024;

export interface RegisteredMasks {
  readonly lines: ReadonlySet<string>;
  /** Returns the lines that are new, or undefined if there are now too many. */
  add(values: readonly string[]): Promise<readonly string[] | undefined>;
}

/**
 * Returns the values that the Runs of a workspace have registered with `::add-mask::`. They are stored next to the
 * workspace, so they survive an agent restart and are removed with its files.
 *
 * @param hasToken whether a value contains a token of the Run's identity, which must not be saved with the workspace
 */
export async function registeredMasks(
  { files, logger }: AgentDeps,
  workspace: string,
  hasToken: (value: string) => boolean,
): Promise<RegisteredMasks> {
  const path = workspaceLayout(files.root, workspace).masks;
  // Most Runs have no such file. A program that corrupts it could just as well print the values in another form.
  const stored = await files.readFile(path, maxBytes).catch(() => undefined);
  const lines = new Set(new TextDecoder().decode(stored).split("\n", maxLines));
  return {
    lines,
    async add(values) {
      const added = values.flatMap((value) => value.split(/\r?\n/)).filter((line) => !lines.has(line));
      if (added.length === 0) return added;

      for (const line of added) lines.add(line);
      if (Buffer.byteLength([...lines].join("\n")) > maxBytes || lines.size > maxLines) return undefined;

      const text = Buffer.from([...lines].filter((line) => !hasToken(line)).join("\n"));
      await files
        .writeFile(path, text)
        .catch((error) => logger.warn("could not save the masked values for later Runs", { workspace, error }));
      return added;
    },
  };
}
