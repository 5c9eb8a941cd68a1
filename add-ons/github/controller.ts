import type { ControllerAddOn } from "#controllers/add-on.ts";
import { githubRunner } from "#controllers/workflow-run/step/github.ts";

export default { stepRunners: { github: githubRunner, builtIn: githubRunner } } satisfies ControllerAddOn;
