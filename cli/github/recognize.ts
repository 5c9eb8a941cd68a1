import { isMap, parseDocument } from "yaml";
import { checkYamlNesting, YamlNestingError } from "#kube/yaml.ts";

const manifestKeys = ["apiVersion", "kind"];

/** Returns whether a file is meant to be a GitHub workflow rather than a manifest. The file can be YAML or JSON, and can have errors. */
export function isGithubFile(file: string, text: string): boolean {
  // Most manifests are recognized without being parsed twice.
  if (/^["']?(apiVersion|kind)["']?\s*:/m.test(text)) return false;
  if (/^["']?jobs["']?\s*:/m.test(text)) return true;
  try {
    checkYamlNesting(text);
  } catch (error) {
    if (error instanceof YamlNestingError) return false;
    throw error;
  }
  const { contents } = parseDocument(text, { uniqueKeys: false, logLevel: "silent" });
  if (!isMap(contents) || manifestKeys.some((key) => contents.has(key))) return false;
  return contents.has("jobs") || contents.has("on") || /(^|\/)\.github\/workflows\//.test(file);
}
