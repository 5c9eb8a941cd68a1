/**
 * minikube and k3d need Docker, so these scripts replace them. Like the real tools, they exit with 0 after a failed
 * import.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const image = "localhost/kruntimes-bash:dev";
const builtId = "b".repeat(64);
const olderId = "a".repeat(64);

/** Each file in `nodes/` is a node, and contains the ID that the node has for the image's name. */
const programs = {
  inspect: `id=$(cat "nodes/$1"); [ -n "$id" ] && echo "{ \\"status\\": { \\"id\\": \\"sha256:$id\\" } }"`,
  docker: `case $1 in
    save) cat image.tar ;;
    exec) ./inspect "$2" ;;
  esac`,
  minikube: `case "$1 $2" in
    status*) echo Running ;;
    "node list") for node in $(ls nodes); do printf '%s\\t192.0.2.1\\n' "$node"; done ;;
    "image ls") echo '[{"id":"${builtId}","repoTags":["other:1"]},{"id":"'$(cat nodes/*)'","repoTags":["${image}"]}]' ;;
    ssh*) ./inspect "$5" ;;
  esac`,
  k3d: `case "$1 $2" in
    "cluster list") echo dev ;;
    "node list")
      for node in $(ls nodes); do echo "$node   agent   dev   running"; done
      echo "k3d-dev-serverlb   loadbalancer   dev   running"
      echo "k3d-other-server-0   server   other   running" ;;
  esac`,
};

function loadImages(tool: string, nodes: Readonly<Record<string, string>>): { status: number | null; stderr: string } {
  const cwd = mkdtempSync(join(tmpdir(), "load-images-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const [name, script] of Object.entries(programs))
    writeFileSync(join(cwd, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  writeFileSync(join(cwd, "manifest.json"), JSON.stringify([{ Config: `blobs/sha256/${builtId}`, RepoTags: [image] }]));
  execFileSync("sh", ["-c", "tar -cf image.tar manifest.json && mkdir nodes"], { cwd });
  for (const [name, id] of Object.entries(nodes)) writeFileSync(join(cwd, "nodes", name), id);
  const args = [tool, "--cluster", "dev", "--image", "bash", "--tag", "dev"];
  const env = { ...process.env, PATH: `${cwd}:${process.env.PATH}` };
  return spawnSync(join(import.meta.dirname, "../load-images.sh"), args, { cwd, env, encoding: "utf8" });
}

test.each(["minikube", "k3d"])("loading into %s succeeds if every node has the new image", (tool) => {
  expect(loadImages(tool, { dev: builtId })).toMatchObject({ status: 0, stderr: "" });
  expect(loadImages(tool, { dev: builtId, second: builtId })).toMatchObject({ status: 0, stderr: "" });
});

test.each(["minikube", "k3d"])("loading into %s fails if a node has no image or an older image", (tool) => {
  const failsOn = (nodes: string) => ({
    status: 1,
    stderr: expect.stringContaining(`${image} is missing or outdated on ${nodes}.`),
  });
  expect(loadImages(tool, { dev: olderId })).toMatchObject(failsOn("dev"));
  expect(loadImages(tool, { dev: builtId, second: "", third: olderId })).toMatchObject(failsOn("second, third"));
});
