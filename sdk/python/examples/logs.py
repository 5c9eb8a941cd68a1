"""Follows the log of a task. Reading logs requires a kubeconfig."""

from kruntimes import connect

with connect() as cluster:
    task = cluster.submit_task("bash", "for n in 1 2 3; do echo line $n; done")
    for line in cluster.task_logs(task.name):
        print(line.stream, line.message)
