/** Strings that remember where each of their parts came from. */

export interface Piece {
  readonly value: string;
  /** True if the piece is written in a workflow or action file. Only these pieces can become code. */
  readonly trusted: boolean;
  /** The expression that produced the piece, for error messages. */
  readonly source?: string;
}

export type Text = readonly Piece[];

export const trustedText = (value: string): Text => [{ value, trusted: true }];
export const outsideText = (value: string): Text => [{ value, trusted: false }];
export const stringOf = (text: Text): string => text.map(({ value }) => value).join("");
export const isTrusted = (text: Text): boolean => text.every(({ trusted, value }) => trusted || value === "");

/** Returns a member by its name. As in expressions, the case of the name does not matter. */
export function memberOf<T>(record: Readonly<Record<string, T>>, name: string): T | undefined {
  return Object.entries(record).find(([key]) => key.toLowerCase() === name.toLowerCase())?.[1];
}

/** Sets a member whose name comes from a step, and which can therefore be `__proto__`. */
export function setMember<T>(record: Record<string, T>, name: string, value: T): void {
  Object.defineProperty(record, name, { value, enumerable: true, writable: true, configurable: true });
}

export function mapValues<From, To>(
  record: Readonly<Record<string, From>>,
  convert: (value: From, name: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, convert(value, name)]));
}
