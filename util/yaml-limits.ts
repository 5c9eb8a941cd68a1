import { CST, Parser } from "yaml";

/**
 * The maximum nesting depth of lists and maps. It matches the JSON limit of the local cluster's API server. Real
 * manifests stay below 100.
 */
const maxNesting = 512;

/** The size of the largest request that an API server accepts. */
const defaultMaxLength = 3 * 1024 * 1024;

/** Reading a file needs over a kilobyte of memory for each token. Ordinary YAML has this many in 30,000 lines. */
const maxTokens = 250_000;

/** The library compares each key of a map with all earlier keys. */
const maxKeys = 5000;

/** The library searches the whole document for the anchor of each alias. */
const maxAliases = 1000;

const tooManyAliases = "the file has more than 1,000 aliases; split it into several files";
const tooLarge = "the file is larger than 3 MiB; split it into several files";
const tooLong = "the file has more than 250,000 words, symbols and line breaks; split it into several files";
const tooManyKeys = "this map has more than 5,000 keys; move the data to a file that your program reads";

/** A YAML file is too long, or has implausibly deep nesting, too many keys or too many unmatched brackets. */
export class YamlLimitError extends Error {
  override readonly name = "YamlLimitError";
  /** The character offset at which the limit is first exceeded. */
  readonly offset: number;

  constructor(offset: number, message = "lists and maps are nested too deeply") {
    super(message);
    this.offset = offset;
  }
}

const blank: ReadonlySet<string> = new Set(["space", "newline", "comment"]);

/** A parser that checks the nesting depth while it reads, before the stack can overflow. */
class ShallowParser extends Parser {
  #tokens = 0;
  #aliases = 0;
  #isString = false;
  #strays = 0;
  #firstStray: number | undefined;

  override *next(source: string): Generator<CST.Token, void> {
    const { offset } = this;
    // Each line of a string needs memory too.
    this.#tokens += source.length > 1 ? source.split("\n", maxTokens + 1).length : 1;
    if (this.#tokens > maxTokens) throw new YamlLimitError(offset, tooLong);
    // The lexer announces each string, so a string that starts with * is not counted.
    if (source.startsWith("*") && !this.#isString && ++this.#aliases > maxAliases)
      throw new YamlLimitError(offset, tooManyAliases);

    this.#isString = source === CST.SCALAR;
    for (const token of super.next(source)) {
      if (token.type === "error") this.#noteStray(offset);

      yield token;
    }

    const top = this.stack.at(-1);
    const isMap = top?.type === "block-map" || (top?.type === "flow-collection" && top.start.source === "{");
    // The last item may still be empty.
    if (isMap && top.items.length > maxKeys + 1) throw new YamlLimitError(top.offset, tooManyKeys);

    // The parser attaches any token after a closing bracket to the list or map that the bracket closes.
    const last = top?.type === "flow-collection" && top.end.length > 1 ? top.end.at(-1) : undefined;
    if (last?.offset === offset && !blank.has(last.type)) this.#noteStray(offset);
    // Besides the lists and maps, the stack holds the document at the bottom and the current value at the top.
    if (this.stack.length > maxNesting + 2) throw new YamlLimitError(this.offset);
  }

  #noteStray(offset: number): void {
    this.#firstStray ??= offset;
    if (++this.#strays > maxNesting) throw new YamlLimitError(this.#firstStray, "unexpected brackets or commas");
  }
}

/**
 * Rejects input on which the recursive YAML parser would take seconds and overflow the stack or the memory.
 *
 * @throws YamlLimitError above one of the limits, or above 512 stray tokens (the parser creates an error for each)
 */
export function checkYamlLimits(text: string, maxLength = defaultMaxLength): void {
  if (text.length > maxLength) throw new YamlLimitError(0, tooLarge);
  // Only punctuation and spaces separate tokens. A small file, such as a kubeconfig, has too few to reach any limit.
  if (text.split(/[^\w+/=]/, maxNesting / 2).length < maxNesting / 2) return;

  for (const _ of new ShallowParser().parse(text)) {
    // The parsed result is not needed.
  }
}
