/** Maps files in the repository to addresses on the site. */
import { posix } from "node:path";

export const isPage = (file: string): boolean => file.endsWith(".md") && !/^test\/|(^|\/)\./.test(file);

/** The site shows a folder's README as the index of the folder, as GitHub does. */
export const siteFile = (file: string): string => file.replace(/(^|\/)README\.md$/, "$1index.md");

export const pageUrl = (page: string): string =>
  `/${siteFile(page)}`.replace(/\/index\.md$/, "/").replace(/\.md$/, ".html");

/** The address of a file or a folder that is not a page. */
export const sourceUrl = (path: string): string => `/source/${path}.html`;

export const isPicture = (file: string): boolean => /\.(svg|png|jpe?g|gif|webp)$/.test(file);

/** The page that shows a file or a folder, if there is one. */
export function pageOf(path: string, pages: readonly string[]): string | undefined {
  return [path, posix.join(path, "README.md")].find((page) => pages.includes(page));
}
