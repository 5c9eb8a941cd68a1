/** Finds the cause of a failure in the output of an installer. This module is pure. */
import { decisiveLine } from "../decisive-line.ts";

export type Cause = (typeof causes)[number][0] | "unknown";

const conflictAdvice = "the requirements conflict with each other; change one of the versions, groups or extras";

/** The first match counts. For example, pip also reports a missing package after a network error. */
const causes = [
  [
    "pip",
    /No module named pip\b/,
    "the Runtime's image does not have pip; use an image that has it, such as python:3-slim",
  ],
  [
    "disk",
    /No space left on device|Disk quota exceeded/,
    "the Pod's volume is full; give the Runtime a larger workspace volume",
  ],
  [
    "outside",
    /is outside the source\./,
    "a local package requires a path outside the source; use a source folder that contains both projects, and set install.file",
  ],
  [
    "version",
    /unable to detect version|PRETEND_VERSION|PDM_BUILD_SCM_VERSION|not a git repository|Unable to detect version control|not .{0,20}a Git project/i,
    "the build takes the project's version from Git, but has no Git data; set the version in install.env or the function's env, for example with SETUPTOOLS_SCM_PRETEND_VERSION",
  ],
  [
    "credentials",
    /\b40[13]\b.{0,20}(Unauthorized|Forbidden|Client Error|Error)|Authorization error|Authentication failed|User for \S+:|could not read Username|lack of valid authentication/,
    "the package index or Git server refused access; pass valid credentials in the installer's variables",
  ],
  [
    "network",
    /NewConnectionError|Name or service not known|Temporary failure in name|Connection (refused|reset|aborted|broken)|timed out|dns error|error sending request|All attempts to connect|CERTIFICATE_VERIFY_FAILED|invalid peer certificate|ProxyError|Could not resolve host|ConnectError|too many 5\d\d|\b5\d\d (Server Error|Service Unavailable|Bad Gateway|Internal Server)/,
    "the Pod could not reach the package index; check its network, proxy and certificates",
  ],
  [
    "hash",
    /DO NOT MATCH THE HASHES|Hash mismatch|Hash(es)? for .* not found in known|Calculated hash doesn't match/,
    "a downloaded file does not have the recorded hash; check which index serves it, or lock the project again",
  ],
  [
    "python",
    /requires a different Python|incompatible with the project's Python requirement|Python version .* is not supported by the project|does not satisfy Python|None of the lock targets matches|not compatible with the locked Python/,
    "the project or one of its packages does not support this version of Python",
  ],
  [
    "lock",
    /changed significantly since poetry\.lock|lock file is not compatible|Unable to read the lock file|Failed to parse `?(uv\.lock|pylock)|unsupported schema version|Not a valid `pylock|Pipfile\.lock .* is out of date|Requested groups not in lockfile|Required uv version/,
    "the lock file is outdated, or comes from another version of the tool; lock the project again",
  ],
  [
    "conflict",
    /ResolutionImpossible|conflicting dependencies|incompatible with the declared conflicts|version solving failed/,
    conflictAdvice,
  ],
  [
    "missing",
    /is not a trusted or secure host.*No matching distribution/s,
    "pip ignores an index that uses HTTP; use HTTPS, or set PIP_TRUSTED_HOST to the index's host in the installer's variables",
  ],
  [
    "missing",
    /require a different python version.*No matching distribution/s,
    "the index has no such version for this Python, and some releases need another Python; check the version of both",
  ],
  // pip says the same if the index answers with an error.
  [
    "missing",
    /\(from versions: none\)/,
    "the index has no such package, or refused the request; check the name, and the credentials if the index is private",
  ],
  [
    "missing",
    /No matching distribution|(was|were) not found in|there is no version of|there are no versions of|has no (usable )?wheels|Unable to find (installation )?candidates|not found in the cache|network connectivity is disabled|doesn't have a source distribution or wheel|404 (Client Error|Not Found)|HTTP error 404/i,
    "the index has no such package for this Python and platform; check the name and the version",
  ],
  ["conflict", /No solution found/, conflictAdvice],
  [
    "build",
    /subprocess-exited-with-error|originates from a subprocess|Failed (to build|building)|build (failure|environment|backend)|Backend(Unavailable| subprocess)|BuildError|Traceback \(most recent|project could not be installed/i,
    "a package failed to build; fix its error, or use an image that has the compiler and libraries that the package needs",
  ],
  ["git", /Cannot find command 'git'|Git executable not found/, "a requirement needs Git; use an image that has it"],
] as const;

/** The advice for these causes is of no use without the tool's own words. */
const quotedCauses: readonly Cause[] = ["build", "conflict", "unknown"];

export function diagnose(output: string): { readonly cause: Cause; readonly explanation: string } {
  const [cause = "unknown", , advice = ""] = causes.find(([, pattern]) => pattern.test(output)) ?? [];
  if (!quotedCauses.includes(cause)) return { cause, explanation: advice };

  const line = decisiveLine(output);
  if (cause === "unknown") return { cause, explanation: line ?? "it printed no error" };
  return { cause, explanation: line === undefined ? advice : `${line}; ${advice}` };
}
