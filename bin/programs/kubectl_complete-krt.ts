import "./compile-cache.ts";

const { main } = await import("../../cli/main.ts");
await main(["__complete", "--kubectl", "--", ...process.argv.slice(2)]);
