import type { Dialect } from "#workflows/compile/dialects.ts";
import { compileGithub } from "./plan/compile.ts";

export default ((spec, compileOptions, uses) =>
  spec.github && compileGithub(spec, spec.github, compileOptions, uses)) satisfies Dialect;
