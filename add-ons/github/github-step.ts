import { containerEnvironment } from "#runtime/injector/kept-variables.ts";
import { main } from "./runner/system/main.ts";

export default (args: readonly string[]): Promise<void> => main(args, containerEnvironment(process.env));
