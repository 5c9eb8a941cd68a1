/**
 * What `npm run test:observers` measures. Each of the other files in this folder describes one lifecycle, whose tests are
 * `test/model/situations/NAME*.test.ts`. A selector is a folder with a trailing slash, a file, or `FILE#NAME`.
 */

/** Code that the observers call, but that other tests are responsible for. */
export interface Boundary {
  readonly reason: string;
  /** The files or folders of those tests. */
  readonly tests: readonly string[];
}

export interface MeasuredLifecycle {
  /** The scope begins at every table that has the type `Observers` of one of these statecharts. */
  readonly statecharts: readonly string[];
  /** The selectors of helpers that the observers do not import, such as the code that builds their input. */
  readonly roots: readonly string[];
  /** The scope ends at these selectors, and at {@link sharedBoundaries}. */
  readonly boundaries: Readonly<Record<string, Boundary>>;
  /** The reason why a branch cannot happen, by file and then by the text that the command prints after the line. */
  readonly impossible: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

export const sharedBoundaries: Readonly<Record<string, Boundary>> = {
  "util/": { reason: "General functions for strings, times and collections know no lifecycle.", tests: ["util"] },
  "machines/lib/": { reason: "Every statechart runs on this library.", tests: ["machines/lib", "test/model"] },
  "api/kubernetes/quantity.ts": {
    reason: "The syntax of quantities belongs to Kubernetes.",
    tests: ["api/kubernetes/quantity.test.ts"],
  },
  "workflows/expressions/": {
    reason: "The expression language has its own grammar and generated tests.",
    tests: ["workflows/expressions", "test/workflows"],
  },
  "workflows/compile/": {
    reason: "The compiler runs before the observers, which see only its plan.",
    tests: ["workflows/compile", "test/workflows"],
  },
};

export const podSizes: Readonly<Record<string, Boundary>> = {
  "api/runtimes/sizes.ts": {
    reason:
      "The pool and the scheduler choose the size of a Pod. The observers only compare a request with the result.",
    tests: ["api/runtimes/sizes.test.ts", "test/simulation/pod-sizes.test.ts"],
  },
};
