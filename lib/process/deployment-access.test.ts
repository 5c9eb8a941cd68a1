import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { tokenDirectory } from "#api/runtimes/pod-layout.ts";
import { deploymentAccess } from "./deployment-access.ts";

test("in a Pod, uses the Kubernetes service and follows the rotation of the token and the CA", async () => {
  const root = await mkdtemp(join(tmpdir(), "access-"));
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await rm(root, { recursive: true });
  });
  vi.stubEnv("KRUNTIMES_API_SERVER", undefined);
  vi.stubEnv("KUBERNETES_SERVICE_HOST", "fd00::1");
  vi.stubEnv("KUBERNETES_SERVICE_PORT", "443");
  const directory = join(root, tokenDirectory);
  await mkdir(directory, { recursive: true });

  const { server, credentials } = await deploymentAccess(process.env, root);
  expect(server).toBe("https://[fd00::1]:443");
  for (const version of ["first", "second"]) {
    await writeFile(join(directory, "token"), `${version}\n`);
    await writeFile(join(directory, "ca.crt"), `${version} CA`);
    expect(await credentials(false)).toEqual({
      headers: { authorization: `Bearer ${version}` },
      tls: { ca: `${version} CA` },
    });
  }
});

test("outside a cluster, the error explains where the process must run", async () => {
  await expect(deploymentAccess({})).rejects.toThrow("must run in a Pod");
});
