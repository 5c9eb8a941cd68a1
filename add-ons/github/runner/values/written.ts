import { outsideText, type Text, trustedText } from "../text.ts";

/**
 * Returns an output or a variable that a script has set. The value is trusted if the script spells it out, as in
 * `echo "manager=npm" >> $GITHUB_OUTPUT`. Anything that the script computes might depend on the event.
 *
 * @param directories variables such as `HOME` that the script can use in the value
 */
export function writtenBy(
  script: Text,
  directories: Readonly<Record<string, string>>,
): (name: string, value: string) => Text {
  const source = script
    .map(({ value, trusted }) => (trusted ? value : "\0"))
    .join("")
    .replaceAll("$(pwd)", "$PWD")
    .replace(/\$\{?([A-Z_]+)\}?/g, (whole, name: string) => directories[name] ?? whole);
  return (name, value) => {
    const spellings = [`"${name}=${value}"`, `'${name}=${value}'`, ` ${name}=${value} >>`, ` ${name}="${value}" >>`];
    return spellings.some((spelling) => source.includes(spelling)) ? trustedText(value) : outsideText(value);
  };
}
