import { connectExecutor } from "#runtime/link/connect.ts";
import { shellSubject } from "#runtime/testing/conformance.ts";
import { describeExecutorContract } from "#runtime/testing/executor-contract.ts";
import { startTestExecutor } from "#runtime/testing/test-executor.ts";

describeExecutorContract("the process executor", async (directory) => {
  const socketPath = `${directory}/executor.sock`;
  let executor = await startTestExecutor(socketPath);
  const client = connectExecutor(socketPath);
  return {
    ...shellSubject(client, directory),
    async crash() {
      await executor.end("SIGKILL");
    },
    async boot() {
      executor = await startTestExecutor(socketPath);
    },
    async close() {
      client.close();
      await executor.end("SIGTERM");
    },
  };
});
