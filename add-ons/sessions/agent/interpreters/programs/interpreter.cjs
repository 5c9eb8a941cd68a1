/**
 * Runs JavaScript code for one context of a session, in Node.js 18 or later. ../protocol.ts describes the messages.
 *
 * The command in ../launch.ts defines `marker`, the parser `acorn`, and `load`, an `import()` that resolves from the
 * working directory.
 */
const { writeSync } = require("node:fs");
const { createRequire } = require("node:module");
const { inspect, types } = require("node:util");
const { runInThisContext } = require("node:vm");
const { Worker } = require("node:worker_threads");

const frameBytes = 4000;
const partCharacters = 16 * 1024;
const maxErrorCharacters = 8 * 1024;
const maxJsonCharacters = 1024 * 1024;
/** The user's code may replace these globals, for example with `const process = ...`. */
const { process, setImmediate, Buffer } = globalThis;

function send(message, descriptor = 1) {
  const bytes = Buffer.from(JSON.stringify(message));
  for (let start = 0; start < bytes.length; start += frameBytes) {
    const flag = start + frameBytes < bytes.length ? "+" : ".";
    const chunk = bytes.subarray(start, start + frameBytes);
    write(descriptor, Buffer.concat([Buffer.from(`\x1e${marker}${flag}`), chunk, Buffer.from("\n")]));
  }
}

function write(descriptor, frame) {
  for (;;) {
    try {
      return writeSync(descriptor, frame);
    } catch (error) {
      if (error.code !== "EAGAIN") throw error; // a subprocess has made the shared pipe non-blocking
    }
  }
}

function sendResult(value, isLastValue) {
  for (const [format, text] of Object.entries(formatsOf(value))) {
    // The `u` flag keeps surrogate pairs together.
    for (const part of text.match(new RegExp(`[^]{1,${partCharacters}}`, "gu")) ?? [""]) {
      send({ type: "part", format, text: part });
    }
  }
  send({ type: "result", isLastValue });
}

const imageSignatures = { "image/png": "89504e470d0a1a0a", "image/jpeg": "ffd8ff" };

function formatsOf(value) {
  const formats = { "text/plain": typeof value === "string" ? value : inspect(value, { depth: 4 }) };
  if (types.isUint8Array(value)) {
    const bytes = Buffer.from(value);
    for (const [format, signature] of Object.entries(imageSignatures)) {
      if (bytes.toString("hex", 0, 8).startsWith(signature)) formats[format] = bytes.toString("base64");
    }
  } else if (Array.isArray(value) || (value && Object.getPrototypeOf(value) === Object.prototype)) {
    try {
      const json = JSON.stringify(value, rejectLossy);
      if (json.length <= maxJsonCharacters) formats["application/json"] = withExponents(json);
    } catch {
      // A value that JSON cannot represent has only its text.
    }
  }
  return formats;
}

/** Without an exponent, clients would read a float such as 1e20 as an exact integer. */
function withExponents(json) {
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\d[\d.e+-]*/g, (token) =>
    Number(token) > Number.MAX_SAFE_INTEGER ? Number(token).toExponential() : token,
  );
}

/** A replacer that throws where `JSON.stringify` would silently write `{}` or `null`, or omit data. */
function rejectLossy(_key, value) {
  if (!fitsJson(value)) throw new TypeError("JSON cannot represent the value");
  return value;
}

function fitsJson(value) {
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value !== "object") return typeof value !== "function" && typeof value !== "symbol";
  if (value === null || Array.isArray(value)) return true;
  if ([Object.prototype, null].includes(Object.getPrototypeOf(value))) return true;
  return Object.prototype.toString.call(value) === "[object Object]" && Object.keys(value).length > 0;
}

function shorten(text) {
  const half = maxErrorCharacters / 2;
  return text.length <= maxErrorCharacters ? text : `${text.slice(0, half)}\n...\n${text.slice(-half)}`;
}

function describe(error) {
  if (!(error instanceof Error || types.isNativeError(error))) {
    const message = shorten(typeof error === "string" ? error : inspect(error));
    return { name: "Error", message, traceback: `Uncaught ${message}` };
  }
  const isOwnFrame = (line) => /^\s+at .*(<kruntimes>|\[eval\]|node:internal\/)/.test(line);
  const lines = String(error.stack).split("\n");
  const traceback = shorten(lines.filter((line) => !isOwnFrame(line)).join("\n"));
  return { name: String(error.name).slice(0, 256), message: shorten(String(error.message)), traceback };
}

const childrenOf = (node) => Object.values(node).flatMap((value) => [value].flat().filter((child) => child?.type));

/** The names that a destructuring pattern binds. */
function namesIn(pattern) {
  if (pattern.type === "Identifier") return [pattern.name];
  const inner = pattern.properties ?? pattern.elements ?? [pattern.value ?? pattern.argument ?? pattern.left];
  return inner.filter(Boolean).flatMap(namesIn);
}

function parse(source, filename) {
  try {
    const options = { allowAwaitOutsideFunction: true, allowImportExportEverywhere: true, preserveParens: true };
    return acorn.parse(source, { ecmaVersion: "latest", allowHashBang: false, ...options });
  } catch (error) {
    if (error.loc === undefined) throw error;
    const { line, column } = error.loc;
    const excerpt = `${source.split("\n")[line - 1]}\n${" ".repeat(column)}^`;
    error.stack = `${filename}:${line}\n${excerpt}\n\nSyntaxError: ${error.message}`;
    throw error;
  }
}

/** As in the Node.js REPL, `{ a: 1 }` is an object and not a block. */
function withObjectInParentheses(source) {
  if (!source.trimStart().startsWith("{") || !source.trimEnd().endsWith("}")) return source;
  try {
    parse(`(${source})`);
    return `(${source})`;
  } catch {
    return source;
  }
}

/**
 * Turns code into an async function that returns `[last value]`. Top-level declarations become assignments to globals,
 * so they outlive the call and can be declared again. Line numbers do not change.
 */
function compile(source, filename) {
  const program = parse(source, filename);
  const names = new Set();
  const hoisted = [];

  /** The code of a node, with its children rewritten. */
  function copy(node, isInFunction) {
    let text = "";
    let position = node.start;
    // The key of a shorthand property overlaps its value, so the longer child comes first.
    for (const child of childrenOf(node).sort((a, b) => a.start - b.start || b.end - a.end)) {
      if (child.start < position) continue;
      text += source.slice(position, child.start) + rewrite(child, node, isInFunction);
      position = child.end;
    }
    return text + source.slice(position, node.end);
  }

  function rewrite(node, parent, isInFunction) {
    const isScope = /Function|StaticBlock/.test(node.type);
    const text = copy(node, isInFunction || isScope);
    if (node.type === "ImportExpression") return `$cell.${text}`;
    if (isInFunction) return text;
    const isTopLevel = parent === program || parent.type === "ExportNamedDeclaration";
    if (parent.type === "ForOfStatement" && parent.await && node === parent.body) {
      return `{ await $cell.wait(); ${text} }`;
    }
    if (node.type === "AwaitExpression") return `await $cell.wait(${text.slice("await".length)})`;
    if (node.type === "VariableDeclaration" && (node.kind === "var" || (isTopLevel && !/using/.test(node.kind)))) {
      for (const name of node.declarations.flatMap(({ id }) => namesIn(id))) names.add(name);
      return assignments(node, parent, text.slice(node.kind.length).replace(/;$/, ""));
    }
    return isTopLevel ? rewriteTopLevel(node, text) : text;
  }

  function rewriteTopLevel(node, text) {
    switch (node.type) {
      case "FunctionDeclaration":
        // Without its name, the function calls the latest definition of itself, and other functions do too.
        names.add(node.id.name);
        hoisted.push(`globalThis.${node.id.name} = $function_${node.id.name};`);
        hoisted.push(`$cell.rename(${node.id.name}, "${node.id.name}");`);
        return `${text.slice(0, node.id.start - node.start)}$function_${text.slice(node.id.start - node.start)}`;
      case "ClassDeclaration":
        names.add(node.id.name);
        return `;${node.id.name} = ${text};`;
      case "ImportDeclaration":
        for (const { local } of node.specifiers) names.add(local.name);
        return importOf(node) + text.replace(/[^\n]/g, "");
      case "ExportNamedDeclaration":
        return node.declaration ? text.slice("export".length) : text;
      case "ExpressionStatement":
        return node === program.body.at(-1) ? `;return [(${text.replace(/;$/, "")})];` : text;
      default:
        return text;
    }
  }

  const body = source.slice(0, program.start) + copy(program, false);
  for (const name of names) {
    const value = globalThis[name];
    Reflect.defineProperty(globalThis, name, { value, writable: true, enumerable: true, configurable: true });
  }
  const strict = program.body[0]?.directive === "use strict" ? '"use strict";' : "";
  return runInThisContext(`async ($cell) => { ${strict}${hoisted.join("")}\n${body}\n}`, { filename, lineOffset: -1 });
}

/** Rewrites the declarators of a declaration as assignments. */
function assignments(node, parent, declarators) {
  if (node === parent.left) return declarators;
  if (node === parent.init) return `(${declarators})`;
  const resets = node.declarations.filter(({ init }) => !init && node.kind === "let");
  return `{ ${resets.map(({ id }) => `${id.name} = undefined;`).join("")}(${declarators}) }`;
}

function importOf({ source, specifiers, attributes = [] }) {
  const entries = attributes.map(({ key, value }) => [key.name ?? key.value, value.value]);
  const options = JSON.stringify(entries.length > 0 ? { with: Object.fromEntries(entries) } : {});
  const bindings = specifiers.map(({ type, local, imported }) => {
    if (type === "ImportNamespaceSpecifier") return `${local.name} = $module;`;
    const name = JSON.stringify(imported?.name ?? imported?.value ?? "default");
    return `${local.name} = $cell.exported($module, ${name}, ${source.raw});`;
  });
  return `{ const $module = await $cell.wait($cell.import(${source.raw}, ${options})); ${bindings.join("")} }`;
}

/** The functions that rewritten code calls. */
function helpersFor(call) {
  return {
    import: load,
    rename: (target, value) => Reflect.defineProperty(target, "name", { value }),
    exported(module, name, specifier) {
      if (name in module) return module[name];
      throw new SyntaxError(`The module '${specifier}' does not provide an export named '${name}'`);
    },
    /** Interrupted code must not continue when the promise that it awaits settles. */
    wait: (value) => Promise.resolve(value).finally(() => (call.isFinished ? new Promise(() => {}) : undefined)),
  };
}

function setEnvironment(variables) {
  const before = Object.fromEntries(Object.keys(variables).map((name) => [name, process.env[name]]));
  for (const [name, value] of Object.entries(variables)) {
    if (value === undefined) delete process.env[name];
    else process.env[name] = value;
  }
  return before;
}

let current = { isFinished: true };

async function run({ source, env, count }) {
  const call = { count, isFinished: false, environment: setEnvironment(env) };
  current = call;
  send({ type: "started" });
  try {
    const last = (await compile(withObjectInParentheses(source), `<cell-${count}>`)(helpersFor(call)))?.[0];
    const value = types.isPromise(last) ? await last : last;
    if (value !== undefined && !call.isFinished) sendResult(value, true);
    finish(call);
  } catch (error) {
    finish(call, describe(error));
  }
}

function finish(call, error) {
  if (call.isFinished) return;
  call.isFinished = true;
  setEnvironment(call.environment);
  // Node.js reports unhandled rejections first, so they appear in the output of this call.
  setImmediate(() => {
    if (error !== undefined) send({ type: "error", error });
    send({ type: "done" });
    send({ type: "done" }, 2);
  });
}

/**
 * Reads the requests in a worker thread, because the main thread may be in an endless loop. If the main thread does not
 * handle an interrupt in time, the worker makes V8 abandon the code that is running.
 */
function readRequests() {
  const { parentPort, workerData: handled } = require("node:worker_threads");
  const input = new (require("node:net").Socket)({ fd: 3, readable: true, writable: false });
  const lines = require("node:readline").createInterface({ input });
  lines.on("line", (line) => {
    const before = Atomics.load(handled, 0);
    parentPort.postMessage(line);
    if (JSON.parse(line).type !== "interrupt" || Atomics.wait(handled, 0, before, 250) !== "timed-out") return;
    const session = new (require("node:inspector").Session)();
    session.connectToMainThread();
    session.post("Runtime.terminateExecution", () => {
      session.disconnect();
      parentPort.postMessage(line); // the abandoned code may have been the handler of the first copy
    });
  });
}

function serve() {
  // Subprocesses and workers must not inherit the command that started this program.
  process.execArgv = [];
  process.argv.length = 1;
  // Output must be written before the message that ends the call.
  for (const stream of [process.stdout, process.stderr]) stream._handle?.setBlocking?.(true);
  process.on("SIGINT", () => {}); // the signal is for subprocesses, and a request follows it
  process.on("uncaughtException", (error) => process.stderr.write(`Uncaught ${describe(error).traceback}\n`));
  globalThis.require = createRequire(`${process.cwd()}/<cell>`);
  globalThis.display = (...values) => {
    for (const value of values) sendResult(value, false);
  };
  const handled = new Int32Array(new SharedArrayBuffer(4));
  const reader = new Worker(`(${readRequests})()`, { eval: true, workerData: handled, execArgv: [] });
  reader.on("message", (line) => {
    const request = JSON.parse(line);
    if (request.type === "run") return void setImmediate(run, request);
    Atomics.add(handled, 0, 1);
    Atomics.notify(handled, 0);
    const message = "the code was interrupted";
    if (request.count !== current.count) return;
    finish(current, { name: "InterruptError", message, traceback: `InterruptError: ${message}` });
  });
  reader.on("online", () => send({ type: "ready" }));
  reader.on("exit", () => process.exit());
}

serve();
