import type { ControllerAddOn } from "#controllers/add-on.ts";
import { githubRunner } from "./controller/github.ts";

export default { stepRunners: { github: githubRunner, builtIn: githubRunner } } satisfies ControllerAddOn;
