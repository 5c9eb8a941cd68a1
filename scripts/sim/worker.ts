/** A worker thread that runs the simulations that {@link runSimulations} assigns to it. */
import { parentPort } from "node:worker_threads";
import { type SimulationOptions, simulate } from "#test/simulation/simulate.ts";
import { outcomeOf } from "./outcome.ts";

parentPort?.on("message", async (options: SimulationOptions) => {
  parentPort?.postMessage(outcomeOf(await simulate(options)));
});
