# A WorkflowRun that goes on with other inputs: of a matrix, what is still in it is kept, and only what is new runs. On a cluster:
#
#   krt workflow run -f examples/retry-inputs/workflow.yaml --follow
#   krt workflow retry regions --restart-successful --node-field-selector job=report --set regions='["north","east"]'
#
# The first line is for a cluster; this one does the same here, and ends with its result:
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
    regions: { default: '["north", "south"]', description: JSON list of where to deploy }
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
