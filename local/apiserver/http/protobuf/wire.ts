import { WireReader } from "#kube/wire-reader.ts";

/** One field of a protobuf message as it is on the wire: a number, or bytes. */
export interface WireField {
  readonly number: number;
  readonly value: bigint | Buffer;
}

/**
 * The fields of a message, in the order in which they stand there; the kinds that are served have no numbers of a fixed size.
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
