import "./compile-cache.ts";

const { main } = await import("../../cli/main.ts");
const code = await main(process.argv.slice(2));
// A pipe takes only so much at once; the rest waits for its reader.
const written = (stream: NodeJS.WriteStream) =>
  new Promise<unknown>((done) => (stream.writableLength === 0 ? done(undefined) : stream.write("", done)));
await Promise.all([written(process.stdout), written(process.stderr)]);
process.exit(code);
