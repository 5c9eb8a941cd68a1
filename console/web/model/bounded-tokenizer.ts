import { Tokenizer, type Tokens } from "marked";

/** The searches of one text can read this many characters in total. An ordinary summary needs only a small part. */
const searchBudget = 1_000_000;
/** After that, a search ends after this many characters, so longer spans appear as plain text. */
const shortSearch = { span: 100, link: 1000 } as const;
/** An email address has at most 254 characters. */
const emailSearch = 256;
const maxLinkParentheses = 16;
/** Logs have many of these, such as `[INFO]`. They cannot start a link, so they must not use up the budget. */
const plainBrackets = /^!?\[[\w .:-]{0,100}\](?!\()/;
const letterOrDigit = /[\p{L}\p{N}]/u;

interface Token {
  readonly raw: string;
}

/**
 * For each `*`, `_`, `~` or `[`, marked searches the rest of the paragraph for the closing delimiter. A log with many
 * unpaired delimiters would take quadratic time. Use one instance for one text.
 */
export class BoundedTokenizer extends Tokenizer {
  #budget = searchBudget;

  override emStrong(source: string, masked: string, previous?: string): Tokens.Em | Tokens.Strong | undefined {
    const isInsideWord = source.startsWith("_") && letterOrDigit.test(previous ?? "");
    if (!/^[*_]/.test(source) || isInsideWord) return undefined;
    // `masked` is the whole paragraph, and marked expects it to end where `source` ends.
    return this.#search(source, shortSearch.span, (part) =>
      super.emStrong(part, masked.slice(-source.length).slice(0, part.length), previous),
    );
  }

  override del(source: string): Tokens.Del | undefined {
    return source.startsWith("~") ? this.#search(source, shortSearch.span, (part) => super.del(part)) : undefined;
  }

  override link(source: string): Tokens.Link | Tokens.Image | undefined {
    if (!/^!?\[/.test(source) || plainBrackets.test(source)) return undefined;
    // marked reads the rest again from each opening parenthesis, which can start a title.
    return this.#search(source, shortSearch.link, (part) => super.link(part.split("(", maxLinkParentheses).join("(")));
  }

  override url(source: string): Tokens.Link | undefined {
    return withShortLookahead(source, (part) => super.url(part));
  }

  override inlineText(source: string): Tokens.Text | undefined {
    return withShortLookahead(source, (part) => super.inlineText(part));
  }

  #search<T extends Token>(source: string, minLength: number, find: (part: string) => T | undefined): T | undefined {
    const part = source.slice(0, Math.max(minLength, this.#budget));
    // Nested spans are searched before `find` returns, so the budget is reduced first.
    this.#budget -= part.length;
    const token = find(part);
    if (token !== undefined) this.#budget += part.length - token.raw.length;
    return token;
  }
}

/** marked looks ahead for the `@` of an email address. Only a long token needs the rest of the paragraph. */
function withShortLookahead<T extends Token>(source: string, find: (part: string) => T | undefined): T | undefined {
  const token = find(source.slice(0, emailSearch));
  return token !== undefined && token.raw.length > emailSearch / 2 ? find(source) : token;
}
