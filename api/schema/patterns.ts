/** The patterns of the kinds' string fields. */

const segment = "([^/.\\x00][^/\\x00]*|\\.[^/.\\x00][^/\\x00]*|\\.\\.[^/\\x00]+)";

/** Each pattern has a sentence in `adviceByName`, because an error that shows only a regular expression helps nobody. */
export const patterns = {
  duration: "^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$",
  subdomain: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$",
  label: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$",
  relativePath: `^${segment}(/${segment})*$`,
  workingPath: `^(\\./)*${segment}(/${segment})*$`,
  inputPath: `^(\\./)*${segment}(/${segment})*$|^\\.$`,
  dataKey: "^\\.?[-_a-zA-Z0-9][-._a-zA-Z0-9]*$",
  identifier: "^[A-Za-z]([A-Za-z0-9_-]{0,61}[A-Za-z0-9])?$",
  variable: "^[A-Za-z_][A-Za-z0-9_]*$",
  archive: "^[-.A-Za-z0-9]{1,128}@sha256:[0-9a-f]{64}$",
  artifactSource:
    "^jobs\\.[A-Za-z][A-Za-z0-9_-]{0,62}\\.artifacts\\..+$|^jobs\\.[A-Za-z][A-Za-z0-9_-]{0,62}\\.artifacts$|^inputs\\..+$|^jobs\\.[A-Za-z][A-Za-z0-9_-]{0,62}\\.instances\\.\\*\\.artifacts(\\..+)?$",
  digest: "^sha256:[0-9a-f]{64}$",
  image: "^[A-Za-z0-9][-\\w.:/@]*$",
  imageFilter: "^([A-Za-z0-9][-\\w.:/@]*\\*?|\\*)$",
  containerVariable: "^[A-Za-z_][-\\w.]*$",
  identityValue: "^[A-Za-z0-9_.:/@=+~%-]+$",
  base64: "^[A-Za-z0-9+/]+={0,2}$",
  home: "^/home/[a-z_][a-z0-9_-]*$",
  plainName: "^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$",
  bucket: "^[^/]+$",
  agentMount: "^/mnt/[a-z0-9][-a-z0-9]*$",
  singleUnitDuration: "^[1-9][0-9]{0,4}[hms]$",
  percentage: "^(100|[1-9]?[0-9])%$",
  action: "^[A-Za-z]{1,63}$",
  gateAttempt: "^name=[^,]+,startTime=[^,]+$",
} as const;

const workingPathAdvice = 'Use a relative path such as dist/app.tgz or ./app.tgz, without ".." or a trailing slash.';

/** Each sentence must also be valid inside a regular expression, so it has no brackets. See {@link withAdvice}. */
const adviceByName: Readonly<Record<keyof typeof patterns, string>> = {
  duration: "Use a duration such as 250ms, 90s, 5m or 1h30m.",
  subdomain: "Use only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit.",
  label: "Use only lowercase letters, digits and hyphens, and start and end with a letter or digit.",
  relativePath: 'Use a relative path with no empty, "." or ".." segments.',
  workingPath: workingPathAdvice,
  inputPath: workingPathAdvice,
  dataKey: "Use only letters, digits, hyphens, underscores and dots, and do not start with two dots.",
  identifier: "Use only letters, digits, hyphens and underscores. Start with a letter, and end with a letter or digit.",
  variable: "Use only letters, digits and underscores, and do not start with a digit.",
  archive: "Use the form NAME@sha256:DIGEST, as in the status of a saved workspace.",
  artifactSource:
    "Use jobs.JOB.artifacts.NAME, jobs.JOB.artifacts, jobs.JOB.instances.*.artifacts.NAME or inputs.NAME.",
  digest: "Use sha256: followed by 64 lowercase hexadecimal digits.",
  image: "Use the name of an image, such as python:3.13.",
  imageFilter: "Use the name of an image, or the start of a name followed by an asterisk.",
  containerVariable:
    "Use only letters, digits, underscores, hyphens and dots, and start with a letter or an underscore.",
  identityValue: "Use only letters, digits and the characters _.:/@=+~%- without spaces.",
  base64: "Use Base64 without line breaks.",
  home: "Use /home/ followed by a lowercase user name, such as /home/user.",
  plainName: "Use only letters, digits, hyphens, underscores and dots, and start and end with a letter or digit.",
  agentMount: "Use a directory directly in /mnt, such as /mnt/ca.",
  bucket: "Use the name of a bucket, without a slash.",
  singleUnitDuration: "Use a number from 1 to 99999 followed by h, m or s, such as 30m.",
  percentage: "Use a whole percentage from 0% to 100%.",
  action: "Use one word of letters, such as Resume.",
  gateAttempt: "Use the form name=NAME,startTime=TIME.",
};

export const patternAdvice: ReadonlyMap<string, string> = new Map(
  Object.entries(patterns).map(([name, pattern]) => [pattern, adviceByName[name as keyof typeof patterns]]),
);

/**
 * Returns an equivalent pattern that starts with its advice, in a group that is repeated zero times. The API server's
 * error quotes the pattern, and a CRD cannot add a message to it. A CEL rule could, but it would slow down every write,
 * and its estimated cost would exceed the limit in nested lists such as the artifacts of steps.
 *
 * @throws Error if the pattern has no advice
 */
export function withAdvice(pattern: string): string {
  const advice = patternAdvice.get(pattern);
  if (advice === undefined) throw new Error(`the pattern ${pattern} has no advice; add it to api/schema/patterns.ts`);
  return pattern.replace(/^\^/, () => `^(?:${advice}){0}`);
}

/** Reverses {@link withAdvice}. */
export const withoutAdvice = (pattern: string): string => pattern.replace(/^\^\(\?:[^()]*\)\{0\}/, "^");
