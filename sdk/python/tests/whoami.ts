/** For each line of environment variables on standard input, prints who the TypeScript SDK connects as. */
import { createInterface } from "node:readline";
import { StatusError } from "#kube/transport.ts";
import { currentSearchContext, openConnection } from "#sdk/cluster/connection.ts";

const path = "/apis/kruntimes.io/v1alpha1/namespaces/default/runs/a";

async function whoAmI(env: Record<string, string>): Promise<unknown> {
  const { client, close } = openConnection({}, { ...currentSearchContext(), env });
  try {
    const run = (await client.transport.request({ method: "GET", path })) as { status: { message: string } };
    const rejection = await client.transport.openSocket?.({ path, protocols: ["test"] }).catch((error) => error);
    if (!(rejection instanceof StatusError)) throw rejection;
    return [JSON.parse(run.status.message), JSON.parse(rejection.status.message ?? "")];
  } finally {
    await close();
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await whoAmI(JSON.parse(line)).catch(String)));
}
