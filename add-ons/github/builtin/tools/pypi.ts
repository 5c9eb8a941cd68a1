/** Downloads wheels from a Python package index, through the HTML interface (PEP 503) that every index has. */
import type { BuiltInContext } from "../../runner/built-in.ts";
import { download, verify } from "./download.ts";
import { pypiSettings } from "./registry-settings.ts";
import { versionIn } from "./versions.ts";

export interface Wheel {
  readonly fileName: string;
  readonly version: string;
  /** The range of Python versions that the wheel supports. */
  readonly python: string;
  readonly isYanked: boolean;
  /** Returns the verified content. */
  download(): Promise<Buffer>;
}

const entities: Readonly<Record<string, string>> = { "&lt;": "<", "&gt;": ">", "&amp;": "&" };

export async function listWheels(context: BuiltInContext, project: string): Promise<Wheel[]> {
  const settings = pypiSettings(context);
  const page = await download(context, settings, new URL(`${project}/`, settings.url), "text/html");
  return [...page.body.toString().matchAll(/<a\s(?:[^">]|"[^"]*")*>/gi)].flatMap(([tag]) => {
    const attribute = (name: string) =>
      new RegExp(`\\s${name}=(["'])(.*?)\\1`).exec(tag)?.[2]?.replace(/&\w+;/g, (entity) => entities[entity] ?? entity);
    const url = URL.parse(attribute("href") ?? "", page.url);
    const fileName = url?.pathname.split("/").at(-1) ?? "";
    const version = versionIn(fileName.split("-")[1] ?? "");
    if (url === null || !fileName.endsWith(".whl") || version === undefined) return [];

    const [algorithm = "", hex] = url.hash.slice(1).split("=");
    return {
      fileName,
      version,
      python: attribute("data-requires-python") ?? "*",
      isYanked: /\sdata-yanked\b/.test(tag),
      async download() {
        const { body } = await download(context, settings, url);
        verify(fileName, body, hex === undefined ? undefined : { algorithm, hex });
        return body;
      },
    };
  });
}
