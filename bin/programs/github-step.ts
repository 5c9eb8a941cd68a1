/**
 * The same as `kruntimes github-step SCRIPT`, for the build that starts faster. Every step of a GitHub workflow starts
 * this program, so it is compiled separately, as CommonJS and with few files.
 */
import { containerEnvironment } from "../../runtime/injector/kept-variables.ts";
import { main } from "../../workflows/github/runner/system/main.ts";

void main(process.argv.slice(3), containerEnvironment(process.env));
