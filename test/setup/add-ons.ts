/**
 * Many tests call the compiler or one stage of a reconcile directly, without the entry point that loads these parts.
 * Test code that also runs outside of Vitest imports this file.
 */
import { loadAddOns, loadDialects } from "#add-ons/index.ts";
import { useStepRunners } from "#controllers/workflow-run/step/runners.ts";

await loadDialects();
for (const { stepRunners } of await loadAddOns("controller")) useStepRunners(stepRunners);
