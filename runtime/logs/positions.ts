/**
 * Maps offsets in the masked stream to offsets in the program's output. They differ because a mask is not as long as its
 * secret.
 */
export class Positions {
  /** Pairs of a shown offset and the corresponding offset in the program's output, in order. */
  #marks: { readonly shown: number; readonly written: number }[] = [];
  #base: number | undefined;
  #shown = 0;

  /** Sets how many bytes the program had written before the first byte shown here. Only the first call has an effect. */
  begin(offset: number): void {
    this.#base ??= offset;
  }

  /**
   * @param shown the number of bytes up to the end of a mask
   * @param taken the number of program bytes that they represent
   */
  readonly mark = (shown: number, taken: number): void => {
    this.#marks.push({ shown, written: taken });
  };

  /** Returns whether a mask ends within the given number of shown bytes. */
  hasMask(bytes: number): boolean {
    return this.#marks.some(({ shown }) => shown > this.#shown && shown <= this.#shown + bytes);
  }

  /** Advances by a number of shown bytes. @returns the corresponding offset in the program's output */
  advance(bytes: number): number {
    this.#shown += bytes;
    if (this.#marks.length === 0) return (this.#base ?? 0) + this.#shown;
    let passed = 0;
    while ((this.#marks[passed + 1]?.shown ?? Number.POSITIVE_INFINITY) <= this.#shown) passed++;
    this.#marks.splice(0, passed);
    const mark = this.#marks[0];
    const before = mark !== undefined && mark.shown <= this.#shown ? mark : { shown: 0, written: 0 };
    return (this.#base ?? 0) + before.written + (this.#shown - before.shown);
  }
}
