"""Runs a task, reads its output value and downloads its artifact."""

from kruntimes import connect

SCRIPT = 'echo "answer=42" >> "$KRUNTIME_OUTPUTS"; date > "$KRUNTIME_ARTIFACTS_DIR/when.txt"'

with connect() as cluster:
    task = cluster.run_task("bash", SCRIPT, check=True)
    print(task.outputs["answer"])
    cluster.download_task_artifact(task.name, "when.txt", "when.txt")
