{{- with $runtime := include "runtimes.testRuntime" . }}
{{- $jobs := ($.Files.Get "files/data-sharing.yaml" | fromYaml).spec.jobs }}
{{- $expected := "artifact verified" }}
{{- if not (include "runtimes.storeKind" $) }}
{{- $expected = "artifacts were not tested, because the release has no artifact store" }}
{{- $jobs = dict "hello" (dict "steps" (list (dict "name" "print" "run" (print "echo " $expected)))) }}
{{- end }}
{{- range $jobs }}{{ $_ := set . "runs-on" $runtime }}{{ end }}
{{- /* The TTL is short, because the workspaces of the jobs hold Pods during a rollout. krt needs a moment to read the logs. */}}
{{- $spec := dict "jobs" $jobs "ttlSecondsAfterFinished" 30 }}
{{- /* All objects have the Pod's name, because `helm test --logs` in Helm 3 looks for a Pod for every hook. */}}
{{- $name := print $.Release.Name "-test" }}
{{- $labels := include "runtimes.labels" (dict "root" $ "name" "test") | fromYaml }}
{{- $runMetadata := dict "generateName" "helm-test-" "labels" (pick $labels "app.kubernetes.io/instance" "app.kubernetes.io/name") }}
{{- $run := dict "apiVersion" "kruntimes.io/v1alpha1" "kind" "WorkflowRun" "metadata" $runMetadata "spec" $spec }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-weight" "-1" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $metadata := dict "name" $name "namespace" $.Release.Namespace "labels" $labels "annotations" $hook | toYaml }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- $metadata | nindent 2 }}
rules:
  - { apiGroups: [kruntimes.io], resources: [workflowruns], verbs: [create] }
  - { apiGroups: [kruntimes.io], resources: [workflowruns, runs, runtimes], verbs: [get, list, watch] }
  - { apiGroups: [logs.kruntimes.io], resources: [runs/log], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace }} }
---
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  {{- /* A sidecar would keep the Pod from finishing. */}}
  {{- $_ := set $labels "sidecar.istio.io/inject" "false" }}
  {{- include "runtimes.podMetadata" (dict "root" $ "pod" dict "labels" $labels "annotations" (dict "helm.sh/hook" "test")) | nindent 2 }}
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 900
  serviceAccountName: {{ $name }}
  securityContext:
    {{- include "runtimes.podSecurityContext" dict | nindent 4 }}
  {{- with include "runtimes.podPlacement" (dict "root" $ "pod" dict) | trim }}
  {{- . | nindent 2 }}
  {{- end }}
  containers:
    - name: test
      {{- include "runtimes.image" (dict "root" $ "image" $.Values.test.image) | nindent 6 }}
      command:
        - /usr/lib/kruntimes/tini
        - --
        - sh
        - -c
        - |
          krt() { /usr/lib/kruntimes/node /usr/lib/kruntimes/app/krt.mjs "$@"; }
          output=$(printf %s "$WORKFLOW_RUN" | krt workflow run --filename - --follow)
          code=$?
          printf '%s\n' "$output"
          [ $code = 0 ] || exit $code
          case $output in
            *"$EXPECTED"*) ;;
            *) echo "The workflow succeeded, but its log could not be read. Run krt doctor."; exit 1 ;;
          esac
      env:
        - { name: WORKFLOW_RUN, value: {{ toJson $run | quote }} }
        - { name: EXPECTED, value: {{ quote $expected }} }
      resources:
        {{- toYaml $.Values.test.resources | nindent 8 }}
      securityContext:
        {{- include "runtimes.securityContext" dict | nindent 8 }}
{{- end }}
