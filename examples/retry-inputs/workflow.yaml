# Retries a WorkflowRun with different inputs. Matrix jobs that are still in the matrix keep their results, and only the new
# matrix jobs run. On a cluster, run the workflow and then retry it:
#
#   krt workflow run -f examples/retry-inputs/workflow.yaml --follow
#   krt workflow retry regions --restart-successful --node-field-selector job=report --set regions='["north","east"]'
#
# Without a cluster, you can run the workflow once, but you cannot retry it:
#
#   npx --no -- krt local run examples/retry-inputs --follow
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: bash
spec:
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/debian:bookworm-slim
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: regions
spec:
  inputs:
    regions: { default: '["north", "south"]', description: JSON list of the regions to deploy to }
  jobs:
    deploy:
      runs-on: bash
      strategy:
        matrix:
          region: ${{ fromJSON(inputs.regions) }}
      steps:
        - name: deploy
          run: echo "deployed to ${{ matrix.region }}"
    report:
      needs: [deploy]
      runs-on: bash
      steps:
        - name: say
          run: echo "the regions are ${{ join(fromJSON(inputs.regions), ' and ') }}"
---
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowRun
metadata:
  name: regions
spec:
  workflowRef:
    name: regions
