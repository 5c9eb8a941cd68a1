import { InvalidArgumentError } from "commander";

/** Reads the value of an option that is a whole number of at least `least`. */
export function wholeNumber(least = 0): (text: string) => number {
  return (text) => {
    const number = Number(text);
    if (Number.isSafeInteger(number) && number >= least && text.trim() !== "") return number;
    throw new InvalidArgumentError(`It must be an integer of at least ${least}.`);
  };
}

/** Reads the value of an option that is a number above 0. */
export function positiveNumber(text: string): number {
  const number = Number(text);
  if (Number.isFinite(number) && number > 0) return number;
  throw new InvalidArgumentError("It must be a number above 0.");
}

/** Reads the value of an option that is a list of known names, with commas between them. */
export function namesOf<Name extends string>(known: readonly Name[]): (text: string) => ReadonlySet<Name> {
  return (text) => {
    const names = text.split(",").filter(Boolean);
    const unknown = names.filter((name) => !known.some((each) => each === name));
    if (unknown.length > 0) {
      throw new InvalidArgumentError(`There is no ${unknown.join(", ")}, but ${known.join(", ")}.`);
    }
    return new Set(known.filter((name) => names.includes(name)));
  };
}
