export { createFunctionController } from "./controller.ts";
