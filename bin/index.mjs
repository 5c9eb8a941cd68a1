// The entry point of `import "kruntimes"`. The first import is evaluated first, so an outdated Node gets a clear error
// before something else fails.
import "./library-node.mjs";

export * from "../dist/app/index.mjs";
