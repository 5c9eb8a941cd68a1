/** Rules for file names that come from a Pod and are written on the client's machine. */

/**
 * Windows reads `\` as a separator, `:` as a drive or a stream, and these names as devices. It also drops trailing dots
 * and spaces. A name such as `REPORT~1.TXT` can be the short name of another file.
 */
const invalidOnWindows =
  /[<>:"\\|?*]|[^ -\u{10ffff}]|[. ]$|^(?=[^.]{1,8}(\.[^.]{1,3})?$)[^.]+~\d+(\.|$)|^(con|conin\$|conout\$|prn|aux|nul|com[1-9¹²³]|lpt[1-9¹²³]) *(\.|$)/iu;

/** Whether joining `name` to a directory refers to a file with exactly that name in that directory. */
export function isLocalName(name: string, platform: NodeJS.Platform = process.platform): boolean {
  if (/^\.{0,2}$|[/\0]/.test(name)) return false;
  return platform !== "win32" || !invalidOnWindows.test(name);
}

/**
 * Returns a key that is equal for all names that macOS or Windows may treat as one, such as `Maß`, `MASS` and `mass`.
 */
export const foldedName = (name: string): string => name.toLowerCase().toUpperCase().normalize("NFD");

/**
 * Whether a version control system keeps its history, settings and hooks under this name. HFS+ ignores format
 * characters.
 */
export const isRepositoryMetadata = (name: string): boolean =>
  /^\.(GIT|HG|SVN|JJ|BZR)$/.test(foldedName(name).replace(/\p{Cf}/gu, ""));
