import { configMaps } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import type { Clock, Logger } from "#system/ports.ts";
import { parseTime, timestamp } from "#util/time.ts";

export interface ReportDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Identifies this process among all processes that route calls. It is the name of the Pod. */
  readonly replica: string;
}

/** Reports of this age are deleted, because their process has stopped or has nothing to report. */
const expiredMs = 360_000;

/**
 * Writes the report of this process to its key in a shared ConfigMap. Merge patches of different keys never conflict.
 */
export class ReportWriter {
  readonly #deps: ReportDeps;
  readonly #ref: { readonly namespace: string; readonly name: string };
  #isFailing = false;

  constructor(deps: ReportDeps, ref: { readonly namespace: string; readonly name: string }) {
    this.#deps = deps;
    this.#ref = ref;
  }

  /**
   * @param report undefined removes the key
   * @returns whether the report was stored
   */
  async write(report: object | undefined): Promise<boolean> {
    const { client, clock, logger, replica } = this.#deps;
    const patch = (data: object) => client.of(configMaps).patch(this.#ref, { data });
    try {
      const text = report === undefined ? null : JSON.stringify({ time: timestamp(clock.now()), ...report });
      const { data = {} } = await patch({ [replica]: text });
      const expired = Object.keys(data).filter((key) => clock.now() - timeOf(data[key]) > expiredMs);
      if (expired.length > 0) await patch(Object.fromEntries(expired.map((key) => [key, null])));

      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) logger.warn(`could not update ConfigMap ${this.#ref.name}; retrying`, { error });

      this.#isFailing = true;
    }

    return !this.#isFailing;
  }
}

const timeOf = (text = ""): number => parseTime(/^\{"time":"([^"]*)"/.exec(text)?.[1]) ?? 0;
