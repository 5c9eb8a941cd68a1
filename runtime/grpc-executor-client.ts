import { grpcChannel } from "#runtime/link/grpc-channel.ts";
import { RemoteExecutor } from "#runtime/link/remote-executor.ts";

/** The executor's port over gRPC on a unix socket, as every server of the contract offers it. */
export class GrpcExecutorClient extends RemoteExecutor {
  constructor(socketPath: string) {
    super(grpcChannel(socketPath));
  }
}
