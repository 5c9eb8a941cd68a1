/**
 * The messages that typed Go clients send as protobuf and that kubectl's own commands need (`create namespace`,
 * `create secret`, `auth can-i`). The field numbers are from k8s.io/api 1.34.
 *
 * Go writes non-pointer fields even if they are zero, while JSON omits them. `optional` marks a pointer, whose zero
 * value is significant.
 */
export const messages = `
syntax = "proto3";

message Unknown { TypeMeta typeMeta = 1; bytes raw = 2; }
message TypeMeta { string apiVersion = 1; string kind = 2; }
message ObjectMeta {
  string name = 1;
  string generateName = 2;
  string namespace = 3;
  string uid = 5;
  string resourceVersion = 6;
  int64 generation = 7;
  Time creationTimestamp = 8;
  Time deletionTimestamp = 9;
  optional int64 deletionGracePeriodSeconds = 10;
  map<string, string> labels = 11;
  map<string, string> annotations = 12;
  repeated OwnerReference ownerReferences = 13;
  repeated string finalizers = 14;
}
message OwnerReference {
  string kind = 1;
  string name = 3;
  string uid = 4;
  string apiVersion = 5;
  optional bool controller = 6;
  optional bool blockOwnerDeletion = 7;
}
message DeleteOptions {
  optional int64 gracePeriodSeconds = 1;
  Preconditions preconditions = 2;
  optional bool orphanDependents = 3;
  string propagationPolicy = 4;
  repeated string dryRun = 5;
}
message Preconditions { string uid = 1; string resourceVersion = 2; }
message Namespace { ObjectMeta metadata = 1; NamespaceSpec spec = 2; }
message NamespaceSpec { repeated string finalizers = 1; }
message ConfigMap {
  ObjectMeta metadata = 1;
  map<string, string> data = 2;
  map<string, bytes> binaryData = 3;
  optional bool immutable = 4;
}
message Secret {
  ObjectMeta metadata = 1;
  map<string, bytes> data = 2;
  string type = 3;
  map<string, string> stringData = 4;
  optional bool immutable = 5;
}
message ServiceAccount {
  ObjectMeta metadata = 1;
  repeated ObjectReference secrets = 2;
  repeated LocalObjectReference imagePullSecrets = 3;
  optional bool automountServiceAccountToken = 4;
}
message ObjectReference {
  string kind = 1;
  string namespace = 2;
  string name = 3;
  string uid = 4;
  string apiVersion = 5;
  string resourceVersion = 6;
  string fieldPath = 7;
}
message LocalObjectReference { string name = 1; }
message Service { ObjectMeta metadata = 1; ServiceSpec spec = 2; }
message ServiceSpec {
  repeated ServicePort ports = 1;
  map<string, string> selector = 2;
  string clusterIP = 3;
  string type = 4;
  repeated string externalIPs = 5;
  string sessionAffinity = 7;
  string loadBalancerIP = 8;
  repeated string loadBalancerSourceRanges = 9;
  string externalName = 10;
  string externalTrafficPolicy = 11;
  int64 healthCheckNodePort = 12;
  bool publishNotReadyAddresses = 13;
  string ipFamilyPolicy = 17;
  repeated string clusterIPs = 18;
  repeated string ipFamilies = 19;
  optional bool allocateLoadBalancerNodePorts = 20;
  string loadBalancerClass = 21;
  string internalTrafficPolicy = 22;
  string trafficDistribution = 23;
}
message ServicePort {
  string name = 1;
  string protocol = 2;
  int64 port = 3;
  IntOrString targetPort = 4;
  int64 nodePort = 5;
  string appProtocol = 6;
}
message RoleBinding { ObjectMeta metadata = 1; repeated Subject subjects = 2; RoleRef roleRef = 3; }
message RoleRef { string apiGroup = 1; string kind = 2; string name = 3; }
message Subject { string kind = 1; string apiGroup = 2; string name = 3; string namespace = 4; }
message SelfSubjectAccessReview { ObjectMeta metadata = 1; AccessReviewSpec spec = 2; }
message SubjectAccessReview { ObjectMeta metadata = 1; AccessReviewSpec spec = 2; }
message LocalSubjectAccessReview { ObjectMeta metadata = 1; AccessReviewSpec spec = 2; }
message AccessReviewSpec {
  ResourceAttributes resourceAttributes = 1;
  NonResourceAttributes nonResourceAttributes = 2;
  string user = 3;
  repeated string groups = 4;
  string uid = 6;
}
message ResourceAttributes {
  string namespace = 1;
  string verb = 2;
  string group = 3;
  string version = 4;
  string resource = 5;
  string subresource = 6;
  string name = 7;
}
message NonResourceAttributes { string path = 1; string verb = 2; }
message SelfSubjectRulesReview { ObjectMeta metadata = 1; RulesReviewSpec spec = 2; }
message RulesReviewSpec { string namespace = 1; }
message SelfSubjectReview { ObjectMeta metadata = 1; }
message Time { optional int64 seconds = 1; }
message IntOrString { int64 type = 1; int32 intVal = 2; string strVal = 3; }
`;
