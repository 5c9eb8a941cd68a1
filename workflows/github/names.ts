import { isMap, type Map_, membersOf, type Surroundings } from "./model.ts";

type Declared = NonNullable<import("./model.ts").WorkflowSpec["inputs"]>;

/** The inputs of the Workflow: those of the file, and what its expressions ask of `github` and `vars`. */
export class Inputs {
  readonly declared: Declared = {};
  readonly #around: Surroundings;

  /** @param on the triggers of the file: `workflow_dispatch` and `workflow_call` declare inputs */
  constructor(on: unknown, around: Surroundings) {
    this.#around = around;
    for (const trigger of ["workflow_call", "workflow_dispatch"]) {
      const inputs = isMap(on) && isMap(on[trigger]) ? on[trigger].inputs : undefined;
      for (const [name, input] of membersOf(inputs)) this.declared[name] = inputOf(isMap(input) ? input : {});
    }
  }

  /** The expression for a value; declares the input that has it. */
  find(context: "github" | "vars" | "inputs", path: readonly string[]): string {
    const members = context === "github" ? this.#membersOf(path) : [];
    if (members.length > 0) return `fromJSON(${this.#jsonOf(path, members)})`;
    const text = path.join("_").replace(/[^A-Za-z0-9_-]/g, "_");
    if (context === "inputs" && Object.hasOwn(this.declared, text)) return `inputs.${text}`;
    const name = context === "inputs" ? text : `${context}_${text}`;
    const value = context === "github" ? (this.#around.github[path.join(".")] ?? "") : "";
    this.declared[name] ??= { default: value, description: `${context}.${path.join(".")} of GitHub` };
    return `inputs.${name}`;
  }

  /** What is known below a part of `github`; nothing below a single value. */
  #membersOf(path: readonly string[]): string[] {
    const all = Object.keys(this.#around.github).map((name) => name.split("."));
    const below = all.filter((name) => path.every((part, index) => name[index] === part));
    return [...new Set(below.flatMap((name) => name[path.length] ?? []))];
  }

  /** The expression for the JSON text of an object in `github`. */
  #jsonOf(path: readonly string[], members: readonly string[]): string {
    const pattern = members.map((name, index) => `"${name}":{${index}}`).join(",");
    const values = members.map((name) => `toJSON(${this.find("github", [...path, name])})`);
    return `format('{{${pattern}}}', ${values.join(", ")})`;
  }
}

function inputOf({ type, required, default: given, description, options }: Map_): Declared[string] {
  const kind =
    type === "number" || type === "boolean" || (type === "choice" && Array.isArray(options)) ? type : "string";
  return {
    type: kind,
    ...(required === true && given === undefined && { required: true }),
    ...(given !== undefined && given !== null && { default: kind === "string" ? String(given) : given }),
    ...(typeof description === "string" && { description: description.slice(0, 1024) }),
    ...(kind === "choice" && Array.isArray(options) && { options: options.map(String) }),
  };
}
