import { partitionPoint } from "#util/partition-point.ts";

/**
 * A sorted list of names, maintained by binary insertion. This is cheap for tens of thousands of names, and a page can
 * start anywhere without sorting.
 */
export class SortedNames {
  readonly #names: string[] = [];
  readonly #compare: (a: string, b: string) => number;

  constructor(compare: (a: string, b: string) => number = (a, b) => (a < b ? -1 : a > b ? 1 : 0)) {
    this.#compare = compare;
  }

  add(name: string): void {
    this.#names.splice(this.indexAfter(name), 0, name);
  }

  remove(name: string): void {
    const index = this.indexAfter(name) - 1;
    if (this.#names[index] === name) this.#names.splice(index, 1);
  }

  /** Index of the first name that comes after `name`. */
  indexAfter(name: string): number {
    return partitionPoint(this.#names, (other) => this.#compare(other, name) <= 0);
  }

  at(index: number): string | undefined {
    return this.#names[index];
  }

  /** A copy of the names from an index on, safe against changes during iteration. */
  from(index: number): string[] {
    return this.#names.slice(index);
  }
}
