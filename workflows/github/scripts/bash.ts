/** A script as it is written, where `\${` is the `${` of bash. */
export const bash = (parts: TemplateStringsArray, ...scripts: readonly string[]): string =>
  String.raw({ raw: parts.raw.map((part) => part.replaceAll("\\${", "${")) }, ...scripts);
