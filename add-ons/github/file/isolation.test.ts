import { expect, test } from "vitest";
import { importGithub } from "../testing/import-github.ts";
import { dockerWarnings } from "./warnings.ts";

test.each([
  [{ run: "docker build ." }, ["step.run"]],
  [{ run: "make\n  sudo docker-compose up" }, ["step.run"]],
  [{ run: "id=$(docker run -d redis)" }, ["step.run"]],
  [{ uses: "docker/build-push-action@v6" }, ["step.uses"]],
  [{ run: "echo docker build; ls docker/ # docker run" }, []],
  [{ uses: "docker/metadata-action@v5" }, []],
])("the step %j has warnings about Docker at %j", (step, paths) => {
  expect(dockerWarnings(step, "step").map(({ path }) => path)).toEqual(paths);
});

const job = "{runs-on: ubuntu-latest, container: node, services: {db: {image: redis}}, steps: [{run: x}]}";

test("--isolated applies to every job with steps, also in a called workflow", () => {
  const files = { "./called.yml": `on: workflow_call\njobs: {inner: ${job}}` };
  const { specs, findings } = importGithub(`jobs: {a: ${job}, call: {uses: ./called.yml}}`, files, { isolated: true });
  const jobs = Object.values(specs).flatMap((spec) => Object.entries(spec.jobs));
  expect(Object.fromEntries(jobs.map(([id, { isolation }]) => [id, isolation]))).toEqual({ a: "Pod", inner: "Pod" });
  expect(findings).toEqual([]);
});

test("without --isolated, a job in a container is warned that its services have no host names", () => {
  expect(importGithub(`jobs: {a: ${job}}`).findings).toEqual([expect.stringContaining('the host name "db" only in')]);
});
