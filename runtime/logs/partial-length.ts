/** Returns how many trailing bytes of the data may be the start of `sequence`. */
export function partialLength(data: Buffer, sequence: Buffer): number {
  let length = Math.min(sequence.length - 1, data.length);
  while (length > 0 && !data.subarray(-length).equals(sequence.subarray(0, length))) length--;
  return length;
}
