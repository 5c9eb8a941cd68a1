/** Finds the version of a tool in the files that the `*-version-file` inputs name. */
import { parse as parseToml } from "smol-toml";

export type ToolName = "node" | "python" | "go" | "java" | "ruby" | "php" | "pnpm" | "yarn" | "bun" | "deno" | "uv";

/** The names of plugins in `.tool-versions` that differ from the name of the tool. */
const pluginNames: Partial<Record<ToolName, string>> = { node: "node(?:js)?", go: "go(?:lang)?" };

/**
 * Returns undefined if the file does not specify a version. A `.python-version` file can specify several, one on each
 * line.
 * @param readsToolchain whether the `toolchain` line of a `go.mod` takes precedence over its `go` line
 * @throws if a JSON or TOML file is invalid
 */
export function versionInFile(
  tool: ToolName,
  fileName: string,
  text: string,
  readsToolchain = true,
): string | undefined {
  const line = (pattern: string) => new RegExp(pattern, "m").exec(text)?.[1]?.trim();
  if (fileName.endsWith(".json") || fileName === "composer.lock") return inManifest(tool, JSON.parse(text));
  if (fileName.endsWith(".toml") || fileName === "Pipfile" || fileName === "uv.lock") {
    return inToml(tool, parseToml(text));
  }

  if (fileName === ".tool-versions") return line(`^${pluginNames[tool] ?? tool}\\s+v?([^\\s#]+)`);
  if (fileName === ".sdkmanrc") return line("^java\\s*=\\s*(\\d[\\d.]*)");
  if (/^go\.(mod|work)$/.test(fileName)) return (readsToolchain && line("^toolchain go(\\S+)")) || line("^go (\\S+)");
  if (tool === "uv" && fileName.endsWith(".txt")) return uvRequirement(text.split("\n"));

  const lines = text.split("\n").map((entry) => entry.replace(/#.*/, "").trim());
  const versions = lines.filter((entry) => entry !== "");
  return (tool === "python" ? versions.join("\n") : versions[0]) || undefined;
}

/** The `packageManager` of a `package.json`, such as `pnpm@10.1.0+sha512.HEX`. */
export function packageManagerOf(manifest: unknown): { name: string; version: string; hash?: string } | undefined {
  const [, name, version, hash] = /^([\w-]+)@([^+]+)(?:\+(.+))?$/.exec(string(manifest, "packageManager") ?? "") ?? [];
  if (name && version) return { name, version, ...(hash && { hash }) };

  const [engine] = list(manifest, "devEngines", "packageManager");
  const declared = { name: string(engine, "name") ?? "", version: string(engine, "version") ?? "" };
  return declared.name && declared.version ? declared : undefined;
}

/** The file from which a `package.json` inherits its Volta settings. */
export const voltaParentOf = (text: string): string | undefined => string(JSON.parse(text), "volta", "extends");

function inManifest(tool: ToolName, manifest: unknown): string | undefined {
  if (tool === "php")
    return string(manifest, "platform-overrides", "php") ?? string(manifest, "config", "platform", "php");

  const manager = packageManagerOf(manifest);
  if (manager?.name === tool) return manager.version;

  const runtime = list(manifest, "devEngines", "runtime").find((entry) => string(entry, "name") === tool);
  return string(manifest, "volta", tool) ?? string(runtime, "version") ?? string(manifest, "engines", tool);
}

function inToml(tool: ToolName, file: unknown): string | undefined {
  const mise = string(file, "tools", tool) ?? string(file, "tools", tool, "version");
  if (tool === "python") {
    return (
      string(file, "project", "requires-python") ??
      string(file, "tool", "poetry", "dependencies", "python") ??
      string(file, "requires", "python_full_version") ??
      string(file, "requires", "python_version") ??
      mise
    );
  }

  if (tool !== "uv") return mise;

  const locked = list(file, "package").find((entry) => string(entry, "name") === "uv");
  const groups = [member(file, "project", "optional-dependencies"), member(file, "dependency-groups")];
  const dependencies = [
    ...list(file, "project", "dependencies"),
    ...groups.flatMap((group) => Object.values(group ?? {}).flat()),
  ];
  return (
    string(file, "required-version") ??
    string(file, "tool", "uv", "required-version") ??
    string(locked, "version") ??
    uvRequirement(dependencies) ??
    mise
  );
}

const uvRequirement = (requirements: readonly unknown[]): string | undefined =>
  requirements.map((entry) => /^uv\s*([=<>~!][^;#\\]+)/.exec(String(entry).trim())?.[1]?.trim()).find(Boolean);

function member(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce(
    (parent, key) => (typeof parent === "object" && parent !== null ? Reflect.get(parent, key) : undefined),
    value,
  );
}

function string(value: unknown, ...path: readonly string[]): string | undefined {
  const found = member(value, ...path);
  return typeof found === "string" ? found : undefined;
}

const list = (value: unknown, ...path: readonly string[]): unknown[] => [member(value, ...path) ?? []].flat();
