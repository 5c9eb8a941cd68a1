/**
 * Compares package indexes. pip does not read the indexes of other tools, and would install a public package in place
 * of a private package with the same name. It is therefore used only where that cannot happen. This module is pure.
 */
import { stringsOf } from "../documents.ts";
import type { Container } from "./plan-types.ts";

const pypi = "https://pypi.org/simple";

export const withoutPyPI = (urls: readonly unknown[]): string[] =>
  stringsOf([...new Set(urls)]).filter(
    (url) => !/^https:\/\/(pypi\.org|pypi\.python\.org|files\.pythonhosted\.org)(\/|$)/.test(url),
  );

/** Removes the name of an index, its credentials and the final slash. */
export const plainUrl = (url: string): string => url.replaceAll(/^[\w-]+=|(?<=\/\/)[^/]*@|\/$/g, "");

export const wordsOf = (text: string | undefined): string[] => text?.match(/\S+/g) ?? [];

/** The indexes that a requirements file sets. */
export interface OwnIndexes {
  readonly index?: string | undefined;
  readonly extra?: readonly string[];
}

/** Whether the project needs no private index, or only the one index that pip uses anyway. */
export function pipUsesOnly(
  { pipSettings, uvIndexes }: Container,
  indexes: readonly string[],
  own: OwnIndexes = {},
): boolean {
  const wanted = new Set(withoutPyPI([...indexes, ...uvIndexes].map(plainUrl)));
  const configured = own.index
    ? [own.index]
    : [pipSettings["index-url"] ?? pypi, ...wordsOf(pipSettings["extra-index-url"])];
  const used = new Set([...configured, ...(own.extra ?? [])].map(plainUrl));
  return wanted.size === 0 || (used.size === 1 && used.symmetricDifference(wanted).size === 0);
}

/** Whether pip reaches its packages in a way that other tools would not find. */
export function hasMirror({ pipSettings }: Container): boolean {
  const hasOwnRoute = ["trusted-host", "proxy", "client-cert"].some((key) => key in pipSettings);
  return hasOwnRoute || isOn(pipSettings["no-index"]) || withoutPyPI([pipSettings["index-url"]]).length > 0;
}

export const isOn = (value: string | undefined): boolean => /^(1|on|t|true|y|yes)$/i.test(value?.trim() ?? "");

/** Whether a location of packages is a path in the project. */
export const isRelative = (location: string): boolean => !/^(\/|[a-z+]+:\/\/)/.test(location);
