export { systemCopies } from "#sdk/sessions/copy-files.ts";
