import { directChannel } from "#runtime/link/direct-channel.ts";
import { grpcChannel } from "#runtime/link/grpc-channel.ts";
import { lazyGrpcChannel } from "#runtime/link/lazy-grpc.ts";
import { RemoteExecutor } from "#runtime/link/remote-executor.ts";
import { shellSubject } from "#runtime/testing/conformance.ts";
import { describeExecutorContract } from "#runtime/testing/executor-contract.ts";
import { startTestExecutor } from "#runtime/testing/test-executor.ts";
import { systemClock } from "#system/clock.ts";

const channels = {
  "over gRPC": lazyGrpcChannel,
  // Without a fallback.
  "called directly": (path: string) => directChannel(path, grpcChannel(`${path}.none`), systemClock),
};

for (const [transport, channelTo] of Object.entries(channels)) {
  describeExecutorContract(`the process executor ${transport}`, async (directory) => {
    const socketPath = `${directory}/executor.sock`;
    let executor = await startTestExecutor(socketPath);
    const client = new RemoteExecutor(channelTo(socketPath));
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
}
