const command = /^::(error|warning|notice|debug|group|endgroup)(?: (.*?))?::(.*)$/s;

/** A line that a step has printed for people: the workflow commands of GitHub Actions are put in words, any other stays as it is. */
export function inWords(line: string): string {
  if (line.startsWith("::set-output ")) return `warning: ${line} has no effect here: write to $GITHUB_OUTPUT`;
  const [, name, properties = "", text = ""] = command.exec(line) ?? [];
  if (name === undefined) return line;
  const plain = (escaped: string) => escaped.replace(/(%0D)?%0A/g, " ").replace(/%(?:25|2C|3A)/g, decodeURIComponent);
  if (name.endsWith("group")) return name === "group" ? `▾ ${plain(text)}` : "";
  const {
    file,
    line: row,
    col,
    title,
  } = Object.fromEntries(properties.split(",").map((pair) => pair.trim().split(/=(.*)/)));
  return plain([[file, row, col].filter(Boolean).join(":"), name, title, text].filter(Boolean).join(": "));
}
