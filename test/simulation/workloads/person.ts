import type { KubeObject, New } from "#api/meta.ts";
import type { ResourceType } from "#kube/resource.ts";
import { isConflict, isNotFound, StatusError } from "#kube/transport.ts";
import type { Dice } from "../dice.ts";
import { namespace, type World } from "../world.ts";

/** A simulated user who creates, changes and deletes objects, and tolerates losing races. */
export class Person {
  readonly world: World;
  readonly dice: Dice;
  #count = 0;

  constructor(world: World, purpose: string) {
    this.world = world;
    this.dice = world.faults.dice(purpose);
  }

  /** Returns a unique name. */
  name(prefix: string): string {
    return `${prefix}-${++this.#count}`;
  }

  async create<T extends KubeObject>(kind: ResourceType<T>, object: New<NoInfer<T>>): Promise<void> {
    const of = kind.kind === "WorkflowAction" ? ` ${JSON.stringify("spec" in object ? object.spec : {})}` : "";
    await this.#tried(`creates ${kind.kind} ${object.metadata.name}${of}`, async () => {
      await this.world.user.of(kind).create({ ...object, metadata: { ...object.metadata, namespace } });
    });
  }

  async patch<T extends KubeObject>(kind: ResourceType<T>, name: string, patch: unknown): Promise<void> {
    await this.#tried(`patches ${kind.kind} ${name}`, async () => {
      await this.world.user.of(kind).patch({ name, namespace }, patch);
    });
  }

  async delete<T extends KubeObject>(kind: ResourceType<T>, name: string): Promise<void> {
    this.world.deletedByUser.add(name);
    await this.#tried(`deletes ${kind.kind} ${name}`, () => this.world.user.of(kind).delete({ name, namespace }));
  }

  /** Picks a random object of the kind. */
  any<T extends KubeObject>(kind: ResourceType<T>, where: (object: T) => boolean = () => true): T | undefined {
    const all = this.world.objects(kind).filter(where);
    return all.length === 0 ? undefined : this.dice.pick(all);
  }

  async #tried(what: string, deed: () => Promise<void>): Promise<void> {
    this.world.trace.add(`somebody ${what}`);
    try {
      await deed();
    } catch (error) {
      // Admission correctly rejects (422) a reference to a workspace or Workflow that was just deleted.
      const refused =
        error instanceof StatusError &&
        error.code === 422 &&
        /spec\.((workspace|workflowRef)\.name|jobs\.\S+\.uses)/.test(error.message);
      if (refused || isNotFound(error) || isConflict(error)) return;
      this.world.report("what people ask for is accepted", what, String(error));
    }
  }
}
