/** What a Run executes, and how. */
import { Type } from "@sinclair/typebox";
import { AtomicList, Duration, ObjectName, Quantity, WorkingPath } from "../schema.ts";

export const Source = Type.Object(
  {
    inline: Type.Optional(
      Type.String({
        description: "Text of the script; a first line `#!...` is honoured.",
        minLength: 1,
        maxLength: 262144,
      }),
    ),
    inlinePath: Type.Optional(WorkingPath("File name of inline function source.")),
    repoURL: Type.Optional(
      Type.String({ description: "Git repository (https or ssh).", minLength: 1, maxLength: 2048 }),
    ),
    commitSHA: Type.Optional(
      Type.String({ description: "Commit, tag or branch to check out.", minLength: 1, maxLength: 256 }),
    ),
    credentialsSecretName: Type.Optional(
      ObjectName(
        "Secret, listed by the Runtime: `username` and `password`, or `token`, for https; `ssh-privatekey` and `known_hosts` for ssh.",
      ),
    ),
  },
  {
    description: "Where the program comes from. Without it the arguments are the command.",
    "x-kubernetes-validations": [
      { rule: "!(has(self.inline) && has(self.repoURL))", message: "inline and repoURL exclude each other" },
      { rule: "!has(self.commitSHA) || has(self.repoURL)", message: "commitSHA needs repoURL" },
      { rule: "!has(self.credentialsSecretName) || has(self.repoURL)", message: "credentialsSecretName needs repoURL" },
      { rule: "!has(self.inlinePath) || has(self.inline)", message: "inlinePath needs inline" },
    ],
  },
);

export const Mode = Type.Object(
  {
    task: Type.Optional(
      Type.Object(
        {
          entrypoint: Type.Optional(WorkingPath("Script inside a Git source; default `script`.")),
          shared: Type.Optional(
            Type.Object(
              {
                ownEnv: Type.Optional(
                  AtomicList(Type.String({ maxLength: 256 }), {
                    description: "Names in `env` that win over what earlier Runs handed on.",
                    maxItems: 512,
                  }),
                ),
                maskedSecret: Type.Optional(
                  ObjectName("A Secret whose values are masked, should the Runtime list it."),
                ),
              },
              {
                description:
                  "Such Runs of one workspace hand each other variables and masks. What they leave running lives until the workspace has a TTL, or goes.",
              },
            ),
          ),
          workingDir: Type.Optional(
            Type.String({
              description: "Where the program starts, from the directory of the Run.",
              minLength: 1,
              maxLength: 4096,
            }),
          ),
          args: Type.Optional(
            AtomicList(Type.String({ maxLength: 8192 }), {
              description: "Arguments of the script, or the command itself when there is no source.",
              minItems: 1,
              maxItems: 256,
            }),
          ),
        },
        { description: "Run once to the end." },
      ),
    ),
    function: Type.Optional(
      Type.Object(
        {
          handler: Type.String({
            description:
              "`module.function` (Python, Node) or `file.function` (bash); the ending of the file tells which.",
            minLength: 1,
            maxLength: 512,
          }),
          idleTimeoutSeconds: Type.Optional(
            Type.Integer({ description: "End after this time without a call.", minimum: 1 }),
          ),
          parallelism: Type.Optional(
            Type.Integer({
              description: "Calls at a time, each in a process of its own (default 4).",
              minimum: 1,
              maximum: 64,
            }),
          ),
          queueSize: Type.Optional(
            Type.Integer({
              description: "Calls that may wait for their turn (default 64).",
              minimum: 0,
              maximum: 1024,
            }),
          ),
          callTimeout: Type.Optional(Duration("Longest time of one call, waiting included (default 30s).")),
          workerCalls: Type.Optional(
            Type.Integer({ description: "A process is replaced after so many calls.", minimum: 1 }),
          ),
          workerMemory: Type.Optional(
            Quantity({
              description: "A process that has needed more memory is replaced after its call (Python, Node).",
            }),
          ),
        },
        { description: "Stay loaded and answer calls." },
      ),
    ),
    session: Type.Optional(
      Type.Object(
        {
          leaseTimeoutSeconds: Type.Optional(
            Type.Integer({ description: "Close after this time without a connected client.", minimum: 1 }),
          ),
          idleTimeoutSeconds: Type.Optional(
            Type.Integer({ description: "Close after this time without an operation.", minimum: 1 }),
          ),
          parallelism: Type.Optional(
            Type.Integer({ description: "Commands that run at a time (default 1).", minimum: 1, maximum: 32 }),
          ),
          queueSize: Type.Optional(
            Type.Integer({
              description: "Commands that may wait for their turn (default 32).",
              minimum: 1,
              maximum: 32,
            }),
          ),
          operationTimeout: Type.Optional(
            Duration(
              "Default timeout of a command (default 5m). If set, it also applies to terminals. A command can specify a longer or shorter timeout. Background commands have no default timeout.",
            ),
          ),
        },
        { description: "Stay open for commands and file operations, with files that stay between them." },
      ),
    ),
  },
  {
    description: "How the Run executes; exactly one member.",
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
