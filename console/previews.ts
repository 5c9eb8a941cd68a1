/** Decides how the console shows an artifact. The page and the server share these rules. */

export const maxImageBytes = 10 * 1024 * 1024;
/** A small file can describe a picture that needs gigabytes of memory. */
export const maxImagePixels = 50_000_000;
/** A preview shows only the start of a longer text. */
export const maxTextBytes = 256 * 1024;
/** The size of the stored archive. The server downloads the archive for each file that it shows. */
export const maxDirectoryBytes = 10 * 1024 * 1024;
export const maxUnpackedBytes = 100 * 1024 * 1024;
export const maxListedFiles = 500;

const imageTypes: ReadonlyMap<string, string> = new Map([
  ["gif", "image/gif"],
  ["jpeg", "image/jpeg"],
  ["jpg", "image/jpeg"],
  ["png", "image/png"],
  ["svg", "image/svg+xml"],
  ["webp", "image/webp"],
]);

const binaryExtensions: ReadonlySet<string> = new Set(
  "bin bz2 docx exe gz jar mp4 npy npz parquet pdf pkl pt tar tgz wasm whl xlsx xz zip zst".split(" "),
);

const extensionOf = (name: string): string => /\.(\w+)$/.exec(name)?.[1]?.toLowerCase() ?? "";

/** Returns the media type of an image, or undefined for any other file. */
export const imageTypeOf = (name: string): string | undefined => imageTypes.get(extensionOf(name));

export type PreviewKind = "image" | "table" | "text";

/** Only the contents reveal whether an unknown file is text. HTML is shown as text, and is never rendered. */
export function previewKindOf(name: string): PreviewKind | undefined {
  const extension = extensionOf(name);
  if (imageTypes.has(extension)) return "image";
  if (extension === "csv" || extension === "tsv") return "table";
  return binaryExtensions.has(extension) ? undefined : "text";
}
