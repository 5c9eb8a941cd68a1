import { status as grpcStatus } from "@grpc/grpc-js";
import { expect, test } from "vitest";
import { status } from "./status.ts";

test("the status codes are the codes of gRPC", () => {
  expect(grpcStatus).toMatchObject(status);
});
