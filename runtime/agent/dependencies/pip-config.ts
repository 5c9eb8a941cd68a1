/**
 * Applies the package sources in a project's pip.conf, which pip does not look for. They become options, because with
 * PIP_CONFIG_FILE, a mirror in the Runtime's PIP_INDEX_URL would replace the project's index.
 */
import { type DependencyFiles, InstallFailedError, type InstallPlan } from "./files.ts";
import { managerOf, withoutPyPI } from "./python-managers.ts";
import { pipUsesOnly } from "./python-programs.ts";

export function withPipConfig(plan: InstallPlan, files: DependencyFiles): InstallPlan {
  const file = files["pip.conf"] === undefined ? "pip.ini" : "pip.conf";
  const settings = parseSettings(file, files[file] ?? "");
  const values = (key: string): string[] =>
    (settings.get(`install.${key}`) ?? settings.get(`global.${key}`))?.match(/\S+/g) ?? [];
  const sources = withoutPyPI(["index-url", "extra-index-url", "find-links"].flatMap(values));
  if (sources.length === 0) return plan;
  const { name, indexes } = managerOf(files);
  if (plan.name !== "pip" || indexes.length > 0) {
    const known = new Set(indexes.map(plainUrl));
    if (sources.every((url) => known.has(plainUrl(url)))) return plan;
    throw new InstallFailedError(
      `${file} sets a package index that ${name} would ignore; add the index to the project's settings for ${name}, or delete ${file}`,
    );
  }
  const options = (key: string) => values(key).map((value) => `--${key}=${value}`);
  const args = [
    ...plan.args,
    ...["extra-index-url", "find-links", "trusted-host", "cert", "client-cert"].flatMap(options),
    ...(/^(1|on|t|true|y|yes)$/i.test(values("no-index").join()) ? ["--no-index"] : []),
  ];
  if (withoutPyPI(values("index-url")).length === 0) return { ...plan, args };
  // If pip already uses this index, its own URL may have credentials that the file lacks.
  const fallbackPlan = () => ({ ...plan, args: [...args, ...options("index-url")] });
  return { ...plan, args, precondition: { command: pipUsesOnly(values("index-url")), fallbackPlan } };
}

const plainUrl = (url: string): string => url.replace(/(?<=\/\/)[^/]*@|\/$/g, "");

/** Returns the values by `section.key`. A line that is indented further than its key continues the value. */
function parseSettings(file: string, text: string): Map<string, string> {
  const settings = new Map<string, string>();
  let section = "";
  let key = "";
  let keyIndent = 0;
  for (const [index, raw] of text.split("\n").entries()) {
    const line = raw.trim();
    const indent = raw.search(/\S/);
    if (/^($|[#;])/.test(line)) continue;
    const separator = line.search(/[=:]/);
    if (key !== "" && indent > keyIndent) settings.set(key, `${settings.get(key)} ${line}`);
    else if (/^\[.+\]/.test(line)) {
      section = line.slice(1, line.indexOf("]"));
      key = "";
    } else if (section !== "" && separator > 0 && !line.includes("\0")) {
      const name = line.slice(0, separator).trim().toLowerCase().replaceAll("_", "-").replace(/^--/, "");
      key = `${section}.${name}`;
      keyIndent = indent;
      settings.set(key, line.slice(separator + 1));
    } else {
      throw new InstallFailedError(`line ${index + 1} of ${file} is not valid; write "name = value" below "[global]"`);
    }
  }
  return settings;
}
