import { grpcChannel } from "#runtime/link/grpc-channel.ts";
import { RemoteExecutor } from "#runtime/link/remote-executor.ts";

/** The executor client for gRPC on a Unix socket, which every server of the contract supports. */
export class GrpcExecutorClient extends RemoteExecutor {
  constructor(socketPath: string) {
    super(grpcChannel(socketPath));
  }
}
