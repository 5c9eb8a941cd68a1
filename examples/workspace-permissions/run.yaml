# A Run in the workspace `reports`. To create it, you need permission to use that workspace.
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: report
spec:
  runtime: bash
  workspace:
    name: reports
  source:
    inline: |
      echo "one line more" >> report.txt
      wc -l < report.txt
