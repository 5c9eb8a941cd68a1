export { createScheduler, type Scheduler } from "./controller.ts";
