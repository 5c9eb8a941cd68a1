import type { Transform } from "node:stream";
import { createDeflateRaw, createGunzip, createGzip, createZstdCompress, createZstdDecompress } from "node:zlib";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

/** The chunks that zlib is processing. Simulated files are too small for backpressure, so every chunk completes. */
const compressing = new Set<Promise<void>>();

for (const stream of [createGzip(), createGunzip(), createDeflateRaw(), createZstdCompress(), createZstdDecompress()]) {
  const prototype: Transform = Object.getPrototypeOf(stream.destroy());
  const transform = prototype._transform;
  prototype._transform = function (this: Transform, chunk, encoding, callback) {
    const { promise, resolve } = Promise.withResolvers<void>();
    const end = () => {
      this.off("close", end);
      compressing.delete(promise);
      resolve();
    };

    compressing.add(promise);
    this.once("close", end);
    transform.call(this, chunk, encoding, (error, data) => {
      end();
      callback(error, data);
    });
  };
}

/**
 * Stops virtual time while zlib works in the thread pool. Otherwise, the machine's load would change what a seed does.
 */
export class SimulationClock extends VirtualClock {
  constructor() {
    super();
    // An earlier test in this process can have abandoned a stream.
    compressing.clear();
  }

  override async settle(): Promise<void> {
    await super.settle();
    while (compressing.size > 0) {
      await Promise.all(compressing);
      await super.settle();
    }
  }
}
