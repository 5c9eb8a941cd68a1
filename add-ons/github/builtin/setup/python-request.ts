/** The syntax of `python-version`. */
import { satisfies } from "../tools/versions.ts";

export interface PythonBuild {
  /** Such as `CPython` or `PyPy`. */
  readonly implementation: string;
  /** The version of the language. */
  readonly version: string;
  /** The implementation's version, such as 7.3.19 for PyPy. */
  readonly release: string;
  readonly isFreeThreaded: boolean;
}

export interface PythonOptions {
  readonly freeThreaded?: boolean;
  readonly allowPrereleases?: boolean;
}

/** Understands `3.12`, `>=3.9,<4`, `3.13t`, `3.14-dev`, `pypy3.11`, `pypy-3.10-v7.3.x` and `graalpy-24.1`. */
export function isRequestedPython(build: PythonBuild, requested: string, options: PythonOptions = {}): boolean {
  const [, name = "cpython", rest = ""] = /^(?:(pypy|graalpy|cpython)[-@]?)?(.*)$/is.exec(requested) ?? [];
  if (name.toLowerCase() !== build.implementation.toLowerCase().replace("graalvm", "graalpy")) return false;
  if (/graalpy/i.test(name)) return satisfies(build.release, rest);
  if (/pypy/i.test(name)) {
    const [language = "", release = ""] = rest.split(/-(.*)/);
    return satisfies(build.version, language) && satisfies(build.release, release);
  }

  const [, range = "", threaded, dev] = /^(.*?)((?<=\d)t)?(-dev)?$/s.exec(rest) ?? [];
  if (build.isFreeThreaded !== (threaded !== undefined || options.freeThreaded === true)) return false;

  const includePrerelease = dev !== undefined || (options.allowPrereleases === true && /^\d+\.\d+$/.test(range));
  return satisfies(build.version, range.replace("-alpha.", "-a.").replace("-beta.", "-b."), { includePrerelease });
}

export const describePython = ({ implementation, version, isFreeThreaded }: PythonBuild): string =>
  `${isFreeThreaded ? "free-threaded " : ""}${implementation} ${version}`;
