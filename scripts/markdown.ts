/** Markdown helpers for the generated pages. */

/** Escapes text for a table cell, in which `|` would end the cell and a line break would end the row. */
export function cell(text: string): string {
  return text.replaceAll("\n", " ").replaceAll("|", "\\|");
}

/** Formats text as code in a table cell. The text may contain backticks. */
export function code(text: string): string {
  const fence = text.includes("`") ? "``" : "`";
  return `${fence}${cell(text)}${fence}`;
}

/** The lines of a table. The cells are not escaped. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  return [line(head), line(head.map(() => "---")), ...rows.map(line)];
}

/** The lines of a code block, followed by an empty line. */
export function codeBlock(language: string, text: string): string[] {
  return [`\`\`\`${language}`, text, "```", ""];
}

/** The text followed by an empty line, or nothing if the text is empty. */
export function paragraph(text: string): string[] {
  return text === "" ? [] : [text, ""];
}

/** Escapes `<` outside code spans, because Markdown would hide a placeholder such as `<name>` as an HTML tag. */
export function escapeTags(text: string): string {
  return text.replace(/`[^`]*`|</g, (match) => (match === "<" ? "&lt;" : match));
}

/** The anchor that GitHub creates for a heading. */
export function anchor(heading: string): string {
  return `#${heading
    .toLowerCase()
    .replaceAll(" ", "-")
    .replace(/[^\p{L}\p{M}\p{N}_-]/gu, "")}`;
}
