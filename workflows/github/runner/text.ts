/** Strings that remember where each of their parts came from. */

export interface Piece {
  readonly value: string;
  /** True if the piece is written in a workflow or action file. Only these pieces can become code. */
  readonly trusted: boolean;
}

export type Text = readonly Piece[];

export const trustedText = (value: string): Text => [{ value, trusted: true }];
export const outsideText = (value: string): Text => [{ value, trusted: false }];
export const stringOf = (text: Text): string => text.map(({ value }) => value).join("");
export const isTrusted = (text: Text): boolean => text.every(({ trusted, value }) => trusted || value === "");

export function mapValues<From, To>(
  record: Readonly<Record<string, From>>,
  convert: (value: From, name: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, convert(value, name)]));
}
