import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { finish, type Work } from "#util/work.ts";
import { compilingAction } from "../compile/action.ts";
import type { ActionPlan, Compiled, CompileOptions, Templates, WorkflowPlan } from "../plan.ts";
import { usedBy } from "./collect-templates.ts";
import { maxLevels, type Uses, type UsesResult } from "./uses.ts";

/**
 * Looks up and compiles each used template once.
 *
 * @param compile compiles a Workflow, resolving its references through `uses`
 * @param absent the result for a missing template. Defaults to an error.
 */
export function createUsesResolver(
  compileOptions: CompileOptions,
  compile: (spec: WorkflowSpec, compileOptions: CompileOptions, uses: Uses) => Work<Compiled<WorkflowPlan>>,
  absent?: UsesResult<never>,
): Uses {
  const { templates } = compileOptions;
  const missing = (kind: "Action" | "Workflow", name: string): UsesResult<never> =>
    absent ?? {
      kind: "wrong",
      message: `there is no ${kind} "${name}"`,
      advice: "Create it, or correct the name.",
    };
  function* action(name: string): Work<UsesResult<ActionPlan>> {
    const spec = templates?.action(name);
    if (spec === undefined) return missing("Action", name);
    return usedPlan(`Action "${name}"`, yield* compilingAction(spec, { ...compileOptions, path: "spec" }));
  }

  function* workflow(name: string): Work<UsesResult<WorkflowPlan>> {
    const spec = templates?.workflow(name);
    if (templates === undefined || spec === undefined) return missing("Workflow", name);

    const problem = checkCallChain(name, templates);
    return problem ?? usedPlan(`Workflow "${name}"`, yield* compile(spec, { ...compileOptions, path: "spec" }, uses));
  }

  const actions = new MemoizedLookup(action);
  const workflows = new MemoizedLookup(workflow);
  const uses: Uses = {
    action: (name) => finish(actions.find(name)),
    workflow: (name) => finish(workflows.find(name)),
    *prepare(jobs) {
      const used = usedBy(jobs);
      for (const name of used.actions) yield* actions.find(name);
      for (const name of used.workflows) yield* workflows.find(name);
    },
  };
  return uses;
}

/** Caches lookup results. */
class MemoizedLookup<T> {
  readonly #found = new Map<string, T>();
  readonly #search: (name: string) => Work<T>;

  constructor(search: (name: string) => Work<T>) {
    this.#search = search;
  }

  *find(name: string): Work<T> {
    const cached = this.#found.get(name) ?? (yield* this.#search(name));
    this.#found.set(name, cached);
    return cached;
  }
}

interface CallChain {
  readonly names: readonly string[];
  /** Whether the last name also appears earlier. */
  readonly isCycle: boolean;
}

/** Explains why the Workflows that are reachable from `name` form a cycle or nest too deeply. */
function checkCallChain(name: string, templates: Templates): UsesResult<never> | undefined {
  const deepest = new Map<string, CallChain>();
  const trail: string[] = [];
  /** Returns the longest path from a Workflow, including itself. A cycle takes precedence over all other paths. */
  const longest = (from: string): CallChain => {
    const cached = deepest.get(from);
    if (cached !== undefined) return cached;
    if (trail.includes(from)) return { names: [from], isCycle: true };

    trail.push(from);
    const below = usedBy(templates.workflow(from)?.jobs ?? {}).workflows.map(longest);
    trail.pop();
    const next = below.find(({ isCycle }) => isCycle) ?? below.toSorted((a, b) => b.names.length - a.names.length)[0];
    const chain = { names: [from, ...(next?.names ?? [])], isCycle: next?.isCycle ?? false };
    deepest.set(from, chain);
    return chain;
  };

  const { names: chain, isCycle } = longest(name);
  if (isCycle) {
    const message = `Workflows use each other in a cycle: ${chain.slice(chain.indexOf(chain.at(-1) ?? "")).join(" -> ")}`;
    return { kind: "wrong", message, advice: "Remove one of the uses references in the cycle." };
  }

  if (chain.length < maxLevels) return undefined;

  const message = `Workflows are nested more than ${maxLevels} levels deep: ${chain.join(" -> ")}`;
  return { kind: "wrong", message, advice: "Move the jobs of the innermost Workflow into the Workflow that uses it." };
}

/** Converts a template's compile result to the result of `uses`. */
function usedPlan<Plan>(what: string, compiled: Compiled<Plan>): UsesResult<Plan> {
  if (compiled.ok) return { kind: "plan", plan: compiled.plan };

  const [first] = compiled.errors;
  const more = compiled.errors.length > 1 ? ` (and ${compiled.errors.length - 1} more)` : "";
  // The error's positions and excerpts refer to another object.
  const message = `${what} is not valid: ${first?.path}: ${first?.message}${more}`;
  return { kind: "wrong", message, advice: `Fix ${what} first.` };
}
