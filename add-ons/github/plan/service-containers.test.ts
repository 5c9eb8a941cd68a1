import { expect, test } from "vitest";
import type { Json, StepRequest } from "#workflows/step-runner/protocol.ts";
import { serviceContainers } from "./service-containers.ts";

const secretKeyRef = { name: "workflow-secrets", key: "DB" };

function convert(services: Json) {
  const request: StepRequest = {
    version: 1,
    task: { phase: "setup", services },
    contexts: { github: { head_ref: "a;id" }, inputs: {}, vars: {}, needs: {}, matrix: null, strategy: {} },
    literal: { matrix: [], inputs: [] },
    env: [],
    defaults: {},
    jobStatus: "success",
    steps: {},
    secrets: { DB: { variable: "SECRET_DB" } },
    labels: [],
  };
  return serviceContainers(request, [{ name: "SECRET_DB", valueFrom: { secretKeyRef } }]);
}

test("only the image, the variables and the health check of a service reach its container", () => {
  const service = {
    image: "docker://postgres:17",
    env: { USER: "me", PASSWORD: "${{ secrets.DB }}" },
    ports: ["15432:5432", "53/udp"],
    volumes: ["/:/host"],
    options: "--privileged --user root --health-cmd 'pg_isready -q' --cap-add SYS_ADMIN",
  };
  expect(convert({ My_DB: service, unused: { image: "" } })).toEqual([
    {
      id: "My_DB",
      ports: ["5432", "15432", "53/udp", "53/udp"],
      container: {
        name: "my-db",
        image: "postgres:17",
        env: [
          { name: "USER", value: "me" },
          { name: "PASSWORD", secretKeyRef },
        ],
        healthCommand: "pg_isready -q",
      },
    },
  ]);
});

test.each<[string, Json]>([
  ["env.URL", { image: "redis", env: { URL: "db://me:${{ secrets.DB }}@db" } }],
  ["env.URL", { image: "redis", env: { URL: "${{ toJSON(secrets.DB) }}" } }],
  ["image", { image: "redis:${{ secrets.DB }}" }],
])("a secret that is only a part of %s is an error: %j", (field, db) => {
  expect(() => convert({ db })).toThrow(`services.db.${field}: in an isolated job, a secret must be the whole value`);
});

test("secrets and values from outside reach a health check as variables, and a check without a port is delayed", () => {
  const options = `--health-cmd "check \${{ secrets.DB }} \${{ github.head_ref }}"`;
  const container = convert({ db: { image: "redis", options } })[0]?.container;
  expect(container).toMatchObject({ env: [{ secretKeyRef }, { value: "a;id" }], healthDelaySeconds: 5 });
  expect(container?.healthCommand).toMatch(/^check [^;\0]+$/);
});

test.each<[string, Record<string, string>, string, string | undefined]>([
  ["postgres", {}, "pg_isready", "--auth-host=scram-sha-256"],
  ["postgres:9.6-alpine", {}, "pg_isready", "--auth-host=md5"],
  ["pgvector/pgvector:pg13", {}, "pg_isready", "--auth-host=md5"],
  ["postgres:17", { POSTGRES_HOST_AUTH_METHOD: "md5", POSTGRES_INITDB_ARGS: "-k" }, "pg_isready", "-k --auth-host=md5"],
  ["postgres:17", { POSTGRES_INITDB_ARGS: "--auth=trust" }, "pg_isready", "--auth=trust"],
  ["postgres:17", { POSTGRES_HOST_AUTH_METHOD: "trust" }, "pg_isready", undefined],
  ["postgres:17", { POSTGRES_PASSWORD: "" }, "pg_isready", undefined],
  ["postgres:17", {}, "psql -h localhost -l", undefined],
])("%s with %j and the health check %s gets the arguments %s for initdb", (image, variables, check, expected) => {
  const env = { POSTGRES_PASSWORD: "${{ secrets.DB }}", ...variables };
  const container = convert({ db: { image, env, options: `--health-cmd '${check}'` } })[0]?.container;
  expect(container?.env?.find(({ name }) => name === "POSTGRES_INITDB_ARGS")?.value).toBe(expected);
});

test.each([
  ["--user 1001", { runAsUser: 1001 }],
  ["--user=1001:0", { runAsUser: 1001, runAsGroup: 0 }],
  ["-u 'postgres'", { runAsUser: 70, runAsGroup: 70 }],
  ["--user 0:5", {}],
  ["--user 4294967296", {}],
  ["--user nobody", {}],
  ["--health-cmd 'check -u 5'", {}],
])("the options %s select the user %j", (options, expected) => {
  const { runAsUser, runAsGroup } = convert({ db: { image: "postgres:alpine", options } })[0]?.container ?? {};
  expect({ runAsUser, runAsGroup }).toEqual(expected);
});
