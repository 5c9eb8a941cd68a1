/** The contract between the verbs and the kinds. */
import type { KindRecord } from "#api/kind-records.ts";
import type { KubeObject } from "#api/meta.ts";
import type { ResourceType } from "#kube/resource.ts";
import type { RunLogOptions } from "#sdk/logs/logs.ts";
import type { ClusterContext } from "../cluster/context.ts";
import type { KindName } from "../cluster/object-name.ts";
import type { ClusterFlags } from "../cluster/options.ts";
import type { Environment } from "../environment.ts";
import type { ExitCode } from "../exit-codes.ts";
import type { TableColumn } from "../output/format.ts";

/**
 * The functions that a kind's module can export. They are declared as methods, so that each module can take its own
 * object type.
 */
interface Hooks {
  columns(flags: VerbFlags): readonly TableColumn[];
  /** Returns the description, without the Events. */
  describe(object: KubeObject, cluster: ClusterContext): Promise<string[]>;
  logs(name: string, options: RunLogOptions, flags: VerbFlags, cluster: ClusterContext): Promise<ExitCode>;
}

type Lazy<Name extends keyof Hooks> = () => Promise<Pick<Hooks, Name>>;

export interface CliKind extends KindName {
  readonly record: KindRecord;
  /** The command that has the verbs as its subcommands. */
  readonly command: string;
  /**
   * What `wait` waits for: the end of the work, or a condition. An object without conditions is ready when it exists.
   */
  readonly goal: { isFinished(object: KubeObject): boolean } | { readonly condition: string | undefined };
  /** Prints the logs. For a kind without logs, a string is the advice on what to use instead. */
  readonly logs?: Lazy<"logs"> | string;
  readonly describe?: Lazy<"describe">;
  /** Replaces the record's columns in `list`. */
  readonly columns?: Lazy<"columns">;
  /** The values of `--phase`. By default, they are read from the schema, which is slow to load. */
  readonly phases?: readonly string[];
  /**
   * Recognizes the objects of a kind that is a subset of the Runs. Lists of such a kind omit the Runs that have ended.
   */
  includes?(run: KubeObject): boolean;
  /** The kind to use for a name that this kind does not have. Lists show both kinds. */
  readonly fallback?: CliKind;
  /** A kind that users call by the same word. `delete` rejects a bare name that both kinds have. */
  readonly twin?: ResourceType<KubeObject>;
  /** Replaces the table of `get`. */
  show?(object: KubeObject, flags: VerbFlags, cluster: ClusterContext): Promise<void>;
  /**
   * Replaces the plain request of `delete`. If a filter selected the object, `uid` is set, and nothing else may be
   * deleted.
   */
  remove?(name: string, cluster: ClusterContext, uid?: string): Promise<void>;
}

export interface FilterFlags {
  readonly selector?: string;
  /** The labels of `krt session snapshot list --label`. */
  readonly label?: Readonly<Record<string, string>>;
  /** Comma-separated phases, as the user typed them. */
  readonly phase?: string;
  readonly runtime?: string;
  readonly workflow?: string;
  readonly all?: true;
}

export interface VerbFlags extends ClusterFlags, FilterFlags {
  readonly allNamespaces?: true;
  readonly output?: string;
  readonly watch?: true;
  readonly showLabels?: true;
  readonly templates?: true;
  readonly expand?: true;
  readonly timeout?: number;
  readonly follow?: true;
  readonly tail?: number;
  readonly attempt?: number;
  readonly since?: number;
  readonly sinceTime?: string;
  readonly timestamps?: true;
  readonly job?: string;
  readonly failed?: true;
}

export interface VerbRequest {
  readonly words: readonly string[];
  readonly flags: VerbFlags;
  /** The kind in `krt KIND VERB`. */
  readonly parent: CliKind | undefined;
}

export type RunVerb = (request: VerbRequest, env: Environment) => Promise<ExitCode>;
