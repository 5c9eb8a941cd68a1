import { base64Of, withEncodings } from "../logs/encodings.ts";

/** Shorter Secret values, such as a username or a port, may appear in a string by chance. */
const minRevealedChars = 8;

/** The boundary lines of a key or certificate are not secret (RFC 7468). */
const boundary = /^-----(BEGIN|END) [^-]*-----$/;

/** Matches the key before a value in a configuration file, such as `password: `, `"token": ` or `PASSWORD=`. */
const key = /^["']?[\w.-]+["']?\s*[:=]\s*/;

/**
 * Returns a check for whether a publicly readable string contains a Secret's value or one of its lines, in any
 * encoding that logs mask.
 */
export function revealing(secrets: readonly string[]): (text: string) => boolean {
  const parts = secretParts(secrets);
  return (text) => parts.some((part) => text.includes(part));
}

/** Replaces everything that {@link revealing} finds in the values of outputs with `***`. */
export function maskOutputs(
  outputs: Readonly<Record<string, string>>,
  secrets: readonly string[],
): Record<string, string> {
  const parts = secretParts(secrets);
  const mask = (value: string) => parts.reduce((text, part) => text.replaceAll(part, "***"), value);
  return Object.fromEntries(Object.entries(outputs).map(([name, value]) => [name, mask(value)]));
}

/**
 * Returns the lines of the values that do not occur by chance. A line of configuration counts only if its value is long
 * enough: `kind: Config` in a kubeconfig is not a secret.
 */
export function revealingLines(secrets: readonly string[]): string[] {
  return secrets.flatMap((secret) => {
    const lines = secret.trim().split("\n");
    if (lines.length === 1) return lines.filter(isLong);
    return lines.map((line) => line.trim()).filter((line) => !boundary.test(line) && isLong(line.replace(key, "")));
  });
}

const isLong = (text: string): boolean => text.length >= minRevealedChars;

/** The longest part comes first, because one part can contain another. */
function secretParts(secrets: readonly string[]): string[] {
  const values = secrets.map((secret) => secret.trim()).filter(isLong);
  const parts = [
    ...values.flatMap((value) => [value, ...base64Of(Buffer.from(value))]),
    ...withEncodings(revealingLines(values)).map(String),
  ];
  return [...new Set(parts)].filter(isLong).sort((a, b) => b.length - a.length);
}
