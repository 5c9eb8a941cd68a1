/**
 * The same as `kruntimes github-step SCRIPT`, for the build that starts faster. Every step of a GitHub workflow starts
 * this program, so it is compiled separately, as CommonJS and with few files.
 */
import main from "../../add-ons/github/github-step.ts";

void main(process.argv.slice(3));
