import "./compile-cache.ts";

const { components } = await import("./components.ts");
const [name = "", ...args] = process.argv.slice(2);
const start = components[name];
if (start === undefined) {
  console.error(`kruntimes: unknown component ${JSON.stringify(name)}; one of ${Object.keys(components).join(", ")}`);
  process.exit(2);
}
try {
  await start(args);
} catch (error) {
  // A usage error needs only its message. Any other error is a bug, and its stack helps to find it.
  console.error(error instanceof Error && error.name === "UsageError" ? error.message : error);
  process.exit(1);
}
