/** Parses `Warning` headers (RFC 7234, 5.5) in the API server's format: `299 - "text"`. */
export function warningsIn(header: string | readonly string[] | undefined): readonly string[] {
  const text = typeof header === "string" ? header : (header ?? []).join(", ");
  // Other codes come from intermediate caches and are not about the request.
  return [...text.matchAll(/(?:^|,)\s*299 \S+ "((?:[^"\\]|\\.)*)"/g)].map(([, quoted = ""]) =>
    quoted.replace(/\\(.)/g, "$1"),
  );
}
