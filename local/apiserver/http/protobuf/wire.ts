import { WireReader } from "#kube/wire-reader.ts";

/** One field of a protobuf message as it is on the wire: a number, or bytes. */
export interface WireField {
  readonly number: number;
  readonly value: bigint | Buffer;
}

/**
 * Yields the fields of a message in wire order. The served kinds have no fixed-size numbers.
 *
 * @throws MalformedMessageError
 */
export function* readFields(bytes: Buffer): Iterable<WireField> {
  for (const reader = new WireReader(bytes); !reader.done; ) {
    const { number, wireType } = reader.tag();
    if (wireType === 0) yield { number, value: reader.bigint() };
    else if (wireType === 2) yield { number, value: reader.bytes() };
    else reader.skip(wireType);
  }
}
