/** A folder cannot be used as a source. The message names the file or the limit, and explains what to do. */
export class SourceFolderError extends Error {
  override readonly name = "SourceFolderError";
}
