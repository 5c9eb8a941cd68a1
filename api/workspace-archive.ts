/** A saved workspace is identified by `OBJECT@DIGEST`. The object's name starts with the ID of the save that stored it. */
export const archivePattern = /^[-.A-Za-z0-9]{1,128}@sha256:[0-9a-f]{64}$/;

export function parseArchive(archive: string): { readonly name: string; readonly digest: string } {
  const [name = "", digest = ""] = archive.split("@");
  return { name, digest };
}
