// Generated from runtime/proto/runtime.proto by scripts/generate-proto.ts; do not edit.

export type Stream =
  | "STREAM_UNSPECIFIED"
  | "STREAM_STDOUT"
  | "STREAM_STDERR";

export type Cause =
  | "CAUSE_UNSPECIFIED"
  | "CAUSE_EXITED"
  | "CAUSE_CANCELLED"
  | "CAUSE_TIMED_OUT"
  | "CAUSE_EXECUTOR_STOPPED"
  | "CAUSE_START_FAILED";

export type FunctionState =
  | "FUNCTION_STATE_UNSPECIFIED"
  | "FUNCTION_STATE_REGISTERING"
  | "FUNCTION_STATE_READY"
  | "FUNCTION_STATE_DRAINING"
  | "FUNCTION_STATE_FAILED";

export interface ExecuteRequest {
  readonly runUid: string;
  readonly attempt: number;
  readonly bootId: string;
  readonly workingDir: string;
  readonly script: string;
  readonly interpreter: readonly string[];
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly platformEnv: Readonly<Record<string, string>>;
  readonly operation: string;
  readonly input: boolean;
  readonly terminal?: Terminal | undefined;
  readonly backgroundOwner: string;
  readonly pathPrefix: string;
  readonly description: string;
  readonly readIntervalMs: number;
  readonly allowedPaths: readonly string[];
  readonly limits?: Limits | undefined;
  readonly readOnlyPaths: readonly string[];
  readonly deniesTmp: boolean;
}

export interface Limits {
  readonly memory: number;
  readonly disk: number;
  readonly processes: number;
  readonly directories: readonly string[];
  readonly perOperation: boolean;
  readonly exemptBytes: number;
}

export interface Usage {
  readonly cpuMilliseconds: number;
  readonly peakMemoryBytes: number;
}

export interface Breach {
  readonly reason: string;
  readonly message: string;
}

export interface AttemptBreach {
  readonly runUid: string;
  readonly attempt: number;
  readonly breach?: Breach | undefined;
}

export interface AccountRequest {
  readonly runUid: string;
  readonly attempt: number;
  readonly limits?: Limits | undefined;
  readonly measureDisk: boolean;
}

export interface AccountResponse {
  readonly usage?: Usage | undefined;
  readonly diskSpace?: DiskSpace | undefined;
}

export interface DiskSpace {
  readonly limitBytes: number;
  readonly freeBytes: number;
}

export interface Terminal {
  readonly columns: number;
  readonly rows: number;
}

export interface InputRequest {
  readonly runUid: string;
  readonly attempt: number;
  readonly operation: string;
  readonly offset: number;
  readonly data: Uint8Array;
  readonly end: boolean;
  readonly terminal?: Terminal | undefined;
}

export interface InputResponse {
  readonly offset: number;
}

export interface SignalRequest {
  readonly runUid: string;
  readonly attempt: number;
  readonly operation: string;
  readonly signal: string;
  readonly requestId: string;
}

export type SignalResponse = Readonly<Record<string, never>>;

export interface ExecuteResponse {
  readonly alreadyRunning: boolean;
}

export interface WatchRequest {
  readonly runUid: string;
  readonly attempt: number;
  readonly fromSeq: number;
  readonly operation: string;
}

export interface WatchResponse {
  readonly events: readonly ExecutionEvent[];
}

export interface ExecutionEvent {
  readonly seq: number;
  readonly timeMicros: number;
  readonly started?: Started | undefined;
  readonly output?: Output | undefined;
  readonly exited?: Exited | undefined;
}

export interface Started {
  readonly pid: number;
}

export interface Output {
  readonly stream: Stream;
  readonly data: Uint8Array;
  readonly offset: number;
}

export interface Exited {
  readonly cause: Cause;
  readonly exitCode?: number | undefined;
  readonly signal?: string | undefined;
  readonly outOfMemory: boolean;
  readonly leftoverProcesses: number;
  readonly message: string;
  readonly usage?: Usage | undefined;
  readonly breach?: Breach | undefined;
}

export interface AcknowledgeRequest {
  readonly runUid: string;
  readonly attempt: number;
  readonly seq: number;
  readonly operation: string;
}

export type AcknowledgeResponse = Readonly<Record<string, never>>;

export type ListRequest = Readonly<Record<string, never>>;

export interface ListResponse {
  readonly executions: readonly ExecutionSummary[];
}

export interface ExecutionSummary {
  readonly runUid: string;
  readonly attempt: number;
  readonly startTimeMicros: number;
  readonly lastSeq: number;
  readonly exited?: Exited | undefined;
  readonly exitTimeMicros: number;
  readonly operation: string;
  readonly pid: number;
  readonly description: string;
}

export interface CancelRequest {
  readonly runUid: string;
  readonly attempt: number;
  readonly graceMilliseconds: number;
  readonly cause: Cause;
  readonly operation: string;
}

export type CancelResponse = Readonly<Record<string, never>>;

export interface ForgetRequest {
  readonly runUid: string;
  readonly attempt: number;
  readonly operation: string;
}

export type ForgetResponse = Readonly<Record<string, never>>;

export interface HealthRequest {
  readonly liveOwnersOnly: boolean;
  readonly freeingSpace: boolean;
}

export interface HealthResponse {
  readonly healthy: boolean;
  readonly message: string;
  readonly bootId: string;
  readonly bootTimeMicros: number;
  readonly operations: boolean;
  readonly backgroundOwners: readonly string[];
  readonly oomGroup: boolean;
  readonly largestBefore: string;
  readonly openAttempts: readonly Attempt[];
  readonly breaches: readonly AttemptBreach[];
  readonly diskPressure: string;
  readonly storages: readonly StorageUsage[];
  readonly confinement?: Confinement | undefined;
}

export interface StorageUsage {
  readonly usedBytes: number;
  readonly capacityBytes: number;
  readonly holdsWorkspaces: boolean;
  readonly ageMs: number;
}

export interface Confinement {
  readonly abi: number;
  readonly problem: string;
}

export interface Attempt {
  readonly runUid: string;
  readonly attempt: number;
}

export interface FunctionRef {
  readonly runUid: string;
  readonly registrationId: string;
}

export interface RegisterFunctionRequest {
  readonly runUid: string;
  readonly registrationAttempt: number;
  readonly bootId: string;
  readonly workingDir: string;
  readonly handler: string;
  readonly env: Readonly<Record<string, string>>;
  readonly platformEnv: Readonly<Record<string, string>>;
  readonly idleTimeoutMilliseconds: number;
  readonly registrationDigest: string;
}

export interface FunctionRegistration {
  readonly function?: FunctionRef | undefined;
  readonly state: FunctionState;
}

export interface FunctionStatusRequest {
  readonly function?: FunctionRef | undefined;
}

export interface FunctionStatusResponse {
  readonly state: FunctionState;
  readonly inFlight: number;
  readonly lastActivityMicros: number;
  readonly fatalError: string;
}

export interface InvokeFunctionRequest {
  readonly function?: FunctionRef | undefined;
  readonly invocationId: string;
  readonly input: Uint8Array;
  readonly contentType: string;
  readonly timeoutMilliseconds: number;
}

export interface InvokeFunctionResponse {
  readonly output: Uint8Array;
  readonly contentType: string;
  readonly outputs: Readonly<Record<string, string>>;
}

export interface UnregisterFunctionRequest {
  readonly function?: FunctionRef | undefined;
  readonly cancelInFlight: boolean;
  readonly drainTimeoutMilliseconds: number;
}

export type UnregisterFunctionResponse = Readonly<Record<string, never>>;

/** Every message by its name. */
export interface Messages {
  readonly ExecuteRequest: ExecuteRequest;
  readonly Limits: Limits;
  readonly Usage: Usage;
  readonly Breach: Breach;
  readonly AttemptBreach: AttemptBreach;
  readonly AccountRequest: AccountRequest;
  readonly AccountResponse: AccountResponse;
  readonly DiskSpace: DiskSpace;
  readonly Terminal: Terminal;
  readonly InputRequest: InputRequest;
  readonly InputResponse: InputResponse;
  readonly SignalRequest: SignalRequest;
  readonly SignalResponse: SignalResponse;
  readonly ExecuteResponse: ExecuteResponse;
  readonly WatchRequest: WatchRequest;
  readonly WatchResponse: WatchResponse;
  readonly ExecutionEvent: ExecutionEvent;
  readonly Started: Started;
  readonly Output: Output;
  readonly Exited: Exited;
  readonly AcknowledgeRequest: AcknowledgeRequest;
  readonly AcknowledgeResponse: AcknowledgeResponse;
  readonly ListRequest: ListRequest;
  readonly ListResponse: ListResponse;
  readonly ExecutionSummary: ExecutionSummary;
  readonly CancelRequest: CancelRequest;
  readonly CancelResponse: CancelResponse;
  readonly ForgetRequest: ForgetRequest;
  readonly ForgetResponse: ForgetResponse;
  readonly HealthRequest: HealthRequest;
  readonly HealthResponse: HealthResponse;
  readonly StorageUsage: StorageUsage;
  readonly Confinement: Confinement;
  readonly Attempt: Attempt;
  readonly FunctionRef: FunctionRef;
  readonly RegisterFunctionRequest: RegisterFunctionRequest;
  readonly FunctionRegistration: FunctionRegistration;
  readonly FunctionStatusRequest: FunctionStatusRequest;
  readonly FunctionStatusResponse: FunctionStatusResponse;
  readonly InvokeFunctionRequest: InvokeFunctionRequest;
  readonly InvokeFunctionResponse: InvokeFunctionResponse;
  readonly UnregisterFunctionRequest: UnregisterFunctionRequest;
  readonly UnregisterFunctionResponse: UnregisterFunctionResponse;
}
