/** A worker thread that simulates the worlds that {@link runWorlds} assigns to it. */
import { parentPort } from "node:worker_threads";
import { type SimulationOptions, simulate } from "#test/simulation/simulate.ts";
import { outcomeOf } from "./outcome.ts";

parentPort?.on("message", async (options: SimulationOptions) => {
  parentPort?.postMessage(outcomeOf(await simulate(options)));
});
