/** Short forms of fast-check, for properties whose values are combinations of a few choices. */
import fc from "fast-check";

/** Checks a property. Every choice is equally likely from the first run, so that a few runs reach many combinations. */
export function forAll<T>(values: fc.Arbitrary<T>, numRuns: number, check: (value: T) => void): void {
  fc.assert(fc.property(values, check), { numRuns, unbiased: true });
}

export function forAllAsync<T>(
  values: fc.Arbitrary<T>,
  numRuns: number,
  check: (value: T) => Promise<void>,
): Promise<void> {
  return fc.assert(fc.asyncProperty(values, check), { numRuns, unbiased: true });
}

/** Returns one of the values. Repeat a value to make it more likely. */
export const oneOf = <const T extends readonly unknown[]>(...values: T): fc.Arbitrary<T[number]> =>
  fc.constantFrom(...values);

export const keyOfTable = <T extends object>(table: T): fc.Arbitrary<keyof T> =>
  fc.constantFrom(...(Object.keys(table) as (keyof T)[]));

/** True in one of four cases. */
export const rarely: fc.Arbitrary<boolean> = oneOf(false, false, false, true);

/** True in three of four cases. */
export const usually: fc.Arbitrary<boolean> = oneOf(true, true, true, false);

export type ValueOf<A> = A extends fc.Arbitrary<infer Value> ? Value : never;
