import { builtinInfo } from "#workflows/step-runner/built-in-actions.ts";
import type { GithubStep } from "#workflows/step-runner/protocol.ts";
import { actionDefinitionOf } from "../runner/action-definition.ts";
import { StepError } from "../runner/step-error.ts";
import type { ActionDefinition } from "./model.ts";
import { type Origin, originOf, resolveAction } from "./references.ts";

/** What a step does, including the steps of the composite actions that it uses. */
export interface StepFacts {
  readonly pre: boolean;
  readonly post: boolean;
  readonly downloads: boolean;
  /** Why the step may fail when it is reached. */
  readonly blocker?: { readonly message: string; readonly advice: string } | undefined;
}

export interface ActionSources {
  /** Returns the definition of an action by its full name, or a message that explains why it could not be read. */
  action(uses: string): ActionDefinition | string | undefined;
  /** Returns whether a program is installed where the jobs run. Omit this function if that is not known. */
  hasProgram?: ((name: string) => boolean) | undefined;
}

const noFacts: StepFacts = { pre: false, post: false, downloads: false };

/** The nesting limit of the step runner, and of GitHub's runner. */
const maxDepth = 10;

/** Returns a function that inspects steps. It inspects each action only once, however often the action is used. */
export function stepInspector({ action, hasProgram }: ActionSources): (step: GithubStep, origin?: Origin) => StepFacts {
  const cache = new Map<string, StepFacts & { readonly depth: number }>();
  const failing = (message: string, advice: string) => ({ ...noFacts, depth: 0, blocker: { message, advice } });
  const tooDeep = failing(
    `composite actions are nested more than ${maxDepth} levels deep`,
    "Check that no action uses itself.",
  );

  function inspectStep({ uses, shell, if: condition }: GithubStep, origin?: Origin): StepFacts & { depth: number } {
    if (uses !== undefined) {
      const name = resolveAction(uses, origin);
      if (!cache.has(name)) cache.set(name, tooDeep).set(name, inspectAction(name));
      return cache.get(name) ?? tooDeep;
    }

    const [program = ""] = shell?.trim().split(/\s/) ?? [];
    // A step that tests for Windows is skipped elsewhere.
    const isMissing =
      /^(pwsh|powershell|cmd)$/.test(program) && hasProgram?.(program) === false && !/windows/i.test(String(condition));
    return isMissing
      ? failing(`the shell ${program} is not installed`, "Install it, or use bash.")
      : { ...noFacts, depth: 0 };
  }

  function inspectAction(uses: string): StepFacts & { depth: number } {
    const builtin = builtinInfo(uses);
    if (builtin !== undefined) return { pre: false, post: builtin.post, downloads: builtin.downloads, depth: 0 };

    const definition = uses.startsWith("docker://") ? undefined : action(uses);
    if (uses.startsWith("docker://") || (typeof definition === "object" && definition.using === "docker"))
      return failing(`${uses} is a container action, which kruntimes cannot run`, "Replace it with a script.");
    if (typeof definition !== "object") {
      const why = definition === undefined ? "" : `: ${definition}`;
      const advice = "Check the name, unless an earlier step creates the action.";
      return { ...failing(`could not read the action ${uses}${why}`, advice), post: true, downloads: true };
    }

    const inner = definition.steps.map((step) => inspectStep(step, originOf(uses)));
    const depth = definition.using === "composite" ? 1 + Math.max(0, ...inner.map((step) => step.depth)) : 0;
    return {
      // As on GitHub, an action in the workspace has no pre script, because it does not exist before the checkout.
      pre: !uses.startsWith("./") && definition.hasPre,
      post: definition.hasPost || inner.some(({ post }) => post),
      downloads: inner.some(({ downloads }) => downloads),
      blocker:
        depth > maxDepth
          ? tooDeep.blocker
          : (definitionError(definition, uses) ?? inner.find(({ blocker }) => blocker)?.blocker),
      depth,
    };
  }

  return inspectStep;
}

/** Validates an `action.yml` with the same code as the step runner. */
function definitionError({ document }: ActionDefinition, uses: string): StepFacts["blocker"] {
  try {
    actionDefinitionOf(document, uses);
    return undefined;
  } catch (error) {
    if (!(error instanceof StepError)) throw error;
    return { message: error.message, advice: "Correct the action.yml." };
  }
}
