const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Decodes a name and reports whether it is valid UTF-8. If it is not, use the string only in messages. */
export function decodeName(raw: Uint8Array): { readonly name: string; readonly validName: boolean } {
  try {
    return { name: utf8.decode(raw), validName: true };
  } catch {
    return { name: new TextDecoder().decode(raw), validName: false };
  }
}
