# Health checks for Argo CD. To add them to its configuration, run:
#   kubectl -n argocd patch configmap argocd-cm --type merge --patch-file charts/kruntimes/argocd-health.yaml
data:
  resource.customizations.health.kruntimes.io_Runtime: &check |
    local status = obj.status or {}
    local conditions = {}
    for _, condition in ipairs(status.conditions or {}) do
      conditions[condition.type .. "=" .. condition.status] = condition
    end

    -- The status of a Run or a WorkflowRun is not rewritten for every change of its spec, such as a new TTL.
    local mayLag = (obj.kind == "Run" or obj.kind == "WorkflowRun") and status.phase ~= "Pending"
    if obj.status == nil or (status.observedGeneration ~= obj.metadata.generation and not mayLag) then
      return { status = "Progressing", message = "Waiting for kruntimes to observe the latest change" }
    end

    -- Stored data: objects that failed before release 0.2.0 have no Stalled condition.
    local failure = conditions["Stalled=True"] or conditions["Succeeded=False"]
    if failure or status.phase == "Lost" then
      return { status = "Degraded", message = (failure or status).message }
    end
    if status.phase == "Suspended" or status.phase == "Paused" then
      return { status = "Suspended", message = status.message }
    end
    local progress = conditions["Ready=False"] or conditions["Reconciling=True"]
    if progress then
      return { status = "Progressing", message = status.message or progress.message }
    end
    return { status = "Healthy" }
  resource.customizations.health.kruntimes.io_Run: *check
  resource.customizations.health.kruntimes.io_Function: *check
  resource.customizations.health.kruntimes.io_Batch: *check
  resource.customizations.health.kruntimes.io_PersistentWorkspace: *check
  resource.customizations.health.kruntimes.io_Workflow: *check
  resource.customizations.health.kruntimes.io_Action: *check
  resource.customizations.health.kruntimes.io_WorkflowRun: *check
  resource.customizations.health.kruntimes.io_WorkflowAction: *check
