/** The schemas for a Run's source and execution mode. */

import { Type } from "@sinclair/typebox";
import { maxRetentionDays } from "../artifacts/retention.ts";
import { UploadRef } from "../artifacts/upload-api.ts";
import type { CelRule } from "../schema/kind.ts";
import { AtomicList, DataKey, Duration, ObjectName, Quantity, WorkingPath } from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";
import { maxInlineArchiveBytes } from "../sources/folder.ts";
import { ChunkSpec } from "./chunk.ts";

export const Source = Type.Object(
  {
    inline: Type.Optional(
      Type.String({
        description: "Contents of the script. If the first line is a shebang (`#!...`), it selects the interpreter.",
        minLength: 1,
        maxLength: 262144,
      }),
    ),
    inlinePath: Type.Optional(WorkingPath("File name under which the inline source of a function is saved.")),
    archive: Type.Optional(
      Type.String({
        description:
          "A small folder as a tar.gz archive in base64, without line breaks. The archive can contain only files and directories. Use `upload` for a larger folder.",
        minLength: 1,
        maxLength: (maxInlineArchiveBytes / 3) * 4,
        pattern: patterns.base64,
      }),
    ),
    upload: Type.Optional(
      Type.Object(UploadRef.properties, {
        description:
          "A folder as a tar.gz archive that was uploaded to the Runtime's artifact store from this namespace.",
      }),
    ),
    repoURL: Type.Optional(
      Type.String({ description: "HTTPS or SSH URL of a Git repository to clone.", minLength: 1, maxLength: 2048 }),
    ),
    commitSHA: Type.Optional(
      Type.String({ description: "Commit, tag or branch to check out.", minLength: 1, maxLength: 256 }),
    ),
    credentialsSecretName: Type.Optional(
      ObjectName(
        "Name of a Secret with Git credentials. The Secret must be listed in the Runtime's `spec.secrets`. For HTTPS, it contains `username` and `password`, or `token`. For SSH, it contains `ssh-privatekey` and `known_hosts`. The credentials appear neither in command arguments nor in the clone, and are not sent to a host that the server redirects to.",
      ),
    ),
  },
  {
    description: "Source of the program. If not set, `mode.task.args` is run as a command.",
    "x-kubernetes-validations": [
      { rule: "!(has(self.inline) && has(self.repoURL))", message: "inline and repoURL are mutually exclusive" },
      {
        rule: "has(self.archive) ? !has(self.upload) && !has(self.inline) && !has(self.repoURL) : !has(self.upload) || (!has(self.inline) && !has(self.repoURL))",
        message: "only one of inline, archive, upload and repoURL can be set",
      },
      { rule: "!has(self.commitSHA) || has(self.repoURL)", message: "commitSHA requires repoURL" },
      {
        rule: "!has(self.credentialsSecretName) || has(self.repoURL)",
        message: "credentialsSecretName requires repoURL",
      },
      { rule: "!has(self.inlinePath) || has(self.inline)", message: "inlinePath requires inline" },
    ],
  },
);

export const maxMaskedKeys = 256;

/** The fields that `shared` has in both a task and a session. */
const sharedFields = {
  ownEnv: Type.Optional(
    AtomicList(Type.String({ maxLength: 256 }), {
      description: "Names of variables in `env` that take precedence over variables exported by earlier Runs.",
      maxItems: 512,
    }),
  ),
  maskedKeys: Type.Optional(
    AtomicList(Type.Object({ name: ObjectName("Name of the Secret."), key: DataKey("Key in the Secret.") }), {
      description:
        "Keys of Secrets that an earlier Run may have passed on. The Run needs a Pod that has these Secrets, so that it can mask their values.",
      maxItems: maxMaskedKeys,
    }),
  ),
  maskedSecret: Type.Optional(
    ObjectName(
      "Used only during an upgrade or a rollback, to name a Secret that the older agents must mask. Every Secret in the Runtime's `spec.secrets` is masked without this field.",
    ),
  ),
};

export const Mode = Type.Object(
  {
    task: Type.Optional(
      Type.Object(
        {
          entrypoint: Type.Optional(
            WorkingPath("Path of the script to run in the Git repository or folder. Defaults to `script`."),
          ),
          shared: Type.Optional(
            Type.Object(
              {
                ownEnv: sharedFields.ownEnv,
                strict: Type.Optional(
                  Type.Boolean({
                    description:
                      "If true, a malformed entry in `$KRUNTIME_ENV` or `$KRUNTIME_PATH` fails this Run. Otherwise, the entry is ignored with a warning in the log.",
                  }),
                ),
                maskOutputs: Type.Optional(
                  Type.Boolean({
                    description:
                      "If true, a Secret's value in an output is replaced with `***`, instead of failing the Run.",
                  }),
                ),
                maskedKeys: sharedFields.maskedKeys,
                maskedSecret: sharedFields.maskedSecret,
              },
              {
                description:
                  "Shares environment variables, `$TMPDIR` and masked values with the other Runs in the workspace that set this field. When a Run is retried, the variables are reset to their values before its first attempt. The temporary files are saved and deleted with the workspace. The background processes of these Runs remain until you set a TTL on the workspace or delete the workspace.",
              },
            ),
          ),
          storeSource: Type.Optional(
            Type.Object(
              { directory: Type.Optional(WorkingPath("Directory to store. Defaults to the whole repository.")) },
              {
                description:
                  "Stores the files of `source.repoURL` as an artifact that does not expire, instead of running a program. The output `commit` has the ID of the commit.",
              },
            ),
          ),
          compareInputs: Type.Optional(
            Type.Boolean({
              description:
                "If true, compares the two directories in `artifactInputs`, instead of running a program. The output `count` has the number of files that differ. If there are at most 100, the output `paths` lists them as JSON. The other outputs and the variable `COMPARE_CONFIG_MAPS`, which makes the directories optional, are internal to runs that reuse results.",
            }),
          ),
          cache: Type.Optional(
            Type.Object(
              {
                scopes: AtomicList(Type.String({ minLength: 1, maxLength: 1024 }), {
                  description:
                    "Scopes in which the program looks for an entry, in order. The program saves entries only in the first scope.",
                  minItems: 1,
                  maxItems: 8,
                }),
              },
              {
                description:
                  "Lets the program use the namespace's caches in the Runtime's artifact store. The controller sets this field for the steps of workflows. If the Runtime keeps caches, the program gets the variable `KRUNTIME_CACHE_DIR`.",
              },
            ),
          ),
          retentionDays: Type.Optional(
            Type.Integer({
              description:
                "Number of days after which the program's artifacts expire. Defaults to the `artifactRetention` of the Runtime's store.",
              minimum: 1,
              maximum: maxRetentionDays,
            }),
          ),
          workingDir: Type.Optional(
            Type.String({
              description: "Directory in which the program starts, relative to the Run's directory.",
              minLength: 1,
              maxLength: 4096,
            }),
          ),
          args: Type.Optional(
            AtomicList(Type.String({ maxLength: 8192 }), {
              description:
                "Arguments to pass to the script. If the Run has no source, this is the command and its arguments.",
              minItems: 1,
              maxItems: 256,
            }),
          ),
          chunk: Type.Optional(ChunkSpec),
        },
        { description: "Runs the program once, to completion." },
      ),
    ),
    function: Type.Optional(
      Type.Object(
        {
          handler: Type.String({
            description:
              "Function to call, as `module.function` for Python and Node.js, or `file.function` for Bash. The file extension determines the language.",
            minLength: 1,
            maxLength: 512,
          }),
          installDependencies: Type.Optional(
            Type.Boolean({
              description:
                "Whether to install the dependencies in the source's `requirements.txt`, `pyproject.toml` or `package.json` before the handler is loaded. Defaults to false in a Run, and to true in a Function. A Bash handler has no dependencies.",
            }),
          ),
          installTimeout: Type.Optional(
            Duration("Maximum duration of the installation of dependencies, up to 1h. Defaults to 10m."),
          ),
          idleTimeoutSeconds: Type.Optional(
            Type.Integer({ description: "Number of seconds without a call after which the Run ends.", minimum: 1 }),
          ),
          parallelism: Type.Optional(
            Type.Integer({
              description:
                "Maximum number of concurrent calls. Each runs in a separate worker process. Defaults to 4. A web application serves all calls in one process, and defaults to 32.",
              minimum: 1,
              maximum: 64,
            }),
          ),
          queueSize: Type.Optional(
            Type.Integer({
              description: "Maximum number of calls that can wait in the queue. Defaults to 64.",
              minimum: 0,
              maximum: 1024,
            }),
          ),
          callTimeout: Type.Optional(
            Duration(
              "Maximum duration of one call, from its arrival to the end of its response, up to 1h. Defaults to 30s.",
            ),
          ),
          workerCalls: Type.Optional(
            Type.Integer({ description: "Number of calls after which a worker process is replaced.", minimum: 1 }),
          ),
          workerMemory: Type.Optional(
            Quantity({
              description:
                "Memory threshold for a worker process. A worker that exceeds it is replaced after its current call. Applies to Python and Node.js.",
            }),
          ),
        },
        { description: "Keeps the code loaded and serves calls to a function." },
      ),
    ),
    session: Type.Optional(
      Type.Object(
        {
          leaseTimeoutSeconds: Type.Optional(
            Type.Integer({
              description: "Number of seconds without a connected client after which the session closes.",
              minimum: 1,
            }),
          ),
          idleTimeoutSeconds: Type.Optional(
            Type.Integer({
              description: "Number of seconds without an operation after which the session closes.",
              minimum: 1,
            }),
          ),
          parallelism: Type.Optional(
            Type.Integer({
              description: "Maximum number of commands that run at the same time. Defaults to 1.",
              minimum: 1,
              maximum: 32,
            }),
          ),
          queueSize: Type.Optional(
            Type.Integer({
              description: "Maximum number of commands that can wait in the queue. Defaults to 32.",
              minimum: 1,
              maximum: 32,
            }),
          ),
          operationTimeout: Type.Optional(
            Duration(
              "Timeout for commands that do not specify a timeout. Defaults to 5m. It applies to terminals only if you set this field. Background commands have no default timeout.",
            ),
          ),
          snapshot: Type.Optional(
            ObjectName(
              "Name of the SessionSnapshot whose files the session starts with. You need permission to get it.",
            ),
          ),
          pauseOnDrain: Type.Optional(
            Type.Boolean({
              description:
                "If true, the session is paused when its Pod starts to drain, instead of moving to another Pod or being lost. The Runtime must have an artifact store.",
            }),
          ),
          pauseOnTimeout: Type.Optional(
            Type.Boolean({
              description:
                "If true, the session is paused when `spec.timeout` expires, instead of ending. The Runtime must have an artifact store. If the session cannot be paused within 15 minutes, it ends. The session also moves to another Pod if its Pod is deleted.",
            }),
          ),
          shared: Type.Optional(
            Type.Object(sharedFields, {
              description:
                "Gives the session the environment variables and `$TMPDIR` that the tasks with `shared` in its workspace have. The output of its commands is not masked. Its background processes end with the session.",
            }),
          ),
          workingDir: Type.Optional(
            Type.String({
              description:
                "Directory in which commands start unless they specify one, relative to the Run's directory. The paths in operations stay relative to the Run's directory.",
              minLength: 1,
              maxLength: 4096,
            }),
          ),
          home: Type.Optional(
            Type.String({
              description:
                "A second path for the working directory, such as `/home/user`, for programs that expect a fixed path. File operations accept this path, and `$HOME` leads to the working directory. With `isolation: Pod` on Kubernetes, commands can use the path too. The path is a real directory if the Runtime sets `isolatedPods.mountHome`. Otherwise it is a symbolic link, which requires that `/home` is writable and does not contain the path.",
              pattern: patterns.home,
              maxLength: 38,
            }),
          ),
        },
        { description: "Keeps the Run open for commands and file operations. Files persist between operations." },
      ),
    ),
  },
  {
    description: "How the Run executes. Exactly one of `task`, `function` and `session` must be set.",
    default: { task: {} },
    "x-kubernetes-validations": [
      {
        // `function` is a reserved word of CEL, which Kubernetes escapes in field names.
        rule: "(has(self.task) ? 1 : 0) + (has(self.__function__) ? 1 : 0) + (has(self.session) ? 1 : 0) == 1",
        message: "exactly one of task, function and session must be set",
      },
    ],
  },
);

/** The valid combinations of `source`, `mode` and `workspace`. */
export const programRules: readonly CelRule[] = [
  {
    rule: "!has(self.source) || !has(self.source.inlinePath) || (has(self.mode) && (has(self.mode.__function__) || (has(self.mode.task) && has(self.mode.task.chunk))))",
    message: "inlinePath is only valid for functions",
    fieldPath: ".source.inlinePath",
  },
  {
    rule: "!has(self.mode) || !has(self.mode.__function__) || (has(self.source) && (has(self.source.inlinePath) || has(self.source.repoURL) || has(self.source.archive) || has(self.source.upload)))",
    message:
      "a function requires either source.inline with source.inlinePath, or one of source.repoURL, source.archive and source.upload",
    fieldPath: ".source",
  },
  {
    rule: "!has(self.mode) || !has(self.mode.task) || !has(self.mode.task.entrypoint) || (has(self.source) && (has(self.source.repoURL) || has(self.source.archive) || has(self.source.upload)))",
    message:
      "entrypoint requires source.repoURL, source.archive or source.upload; omit it for an inline script or a command",
    fieldPath: ".mode.task.entrypoint",
  },
  {
    rule: "!has(self.mode) || !has(self.mode.task) || has(self.mode.task.args) || (has(self.mode.task.compareInputs) && self.mode.task.compareInputs) || (has(self.source) && (has(self.source.inline) || has(self.source.repoURL) || has(self.source.archive) || has(self.source.upload)))",
    message:
      "a task requires a program: source.inline, source.repoURL, source.archive, source.upload, or a command in mode.task.args",
    fieldPath: ".source",
  },
  {
    rule: "!has(self.workspace) || !has(self.mode) || !has(self.mode.session) || !(has(self.source) || has(self.mode.session.snapshot) || has(self.mode.session.home))",
    message: "a session in a workspace has the workspace's files, so it cannot set source, snapshot or home",
    fieldPath: ".workspace",
  },
  {
    rule: "!has(self.workspace) || !has(self.mode) || !has(self.mode.session) || !((has(self.mode.session.pauseOnDrain) && self.mode.session.pauseOnDrain) || (has(self.mode.session.pauseOnTimeout) && self.mode.session.pauseOnTimeout))",
    message: "a session in a workspace cannot be paused; remove pauseOnDrain and pauseOnTimeout",
    fieldPath: ".workspace",
  },
  {
    rule: "!has(self.source) || !has(self.mode) || !has(self.mode.session) || !has(self.mode.session.snapshot)",
    message: "a session starts with the files of either source or mode.session.snapshot; remove one of them",
    fieldPath: ".source",
  },
];
