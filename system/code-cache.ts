/**
 * Loads the step runner, the agent or the executor with V8 bytecode from the build, because compiling them again for
 * every step or Pod is slow. The bytecode works on every CPU, and unlike Node's compile cache, for every user.
 *
 * The bytecode is stored next to the source and is never written at run time, so only someone who can replace the
 * program can replace it.
 */
import { existsSync, readFileSync } from "node:fs";
import { Script } from "node:vm";

/**
 * Bytecode only works with the Node.js that produced it. V8 also ignores the bytecode if Node.js was started with other
 * V8 flags.
 */
export const cachePath = (file: string): string => `${file}.${process.version}-${process.platform}-${process.arch}.bin`;

/** Compiles a CommonJS file, from its bytecode if possible. */
export function compile(file: string): Script {
  const cache = cachePath(file);
  return new Script(`(function (exports, require, module, __filename, __dirname) {${readFileSync(file, "utf8")}\n})`, {
    filename: file,
    ...(existsSync(cache) && { cachedData: readFileSync(cache) }),
  });
}

/**
 * Returns a `require` function for the chunks in a directory. Node's own `require` cannot use bytecode from a read-only
 * directory.
 */
export function chunkLoader(directory: string): (name: string) => unknown {
  const modules = new Map<string, { exports: unknown }>();
  return function load(name) {
    // Libraries expect an exception if an optional package is missing.
    if (!name.startsWith("./"))
      return (
        process.getBuiltinModule(name) ?? process.getBuiltinModule("node:module").createRequire(`${directory}/`)(name)
      );

    let module = modules.get(name);
    if (module === undefined) {
      module = { exports: {} };
      modules.set(name, module);
      const file = `${directory}/${name.slice(2)}`;
      compile(file).runInThisContext()(module.exports, load, module, file, directory);
    }

    return module.exports;
  };
}
