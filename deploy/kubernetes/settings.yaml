# The mesh.toml of all workers. Add command templates and other settings here.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mesh-settings
  labels:
    app.kubernetes.io/name: mesh-worker
data:
  mesh.toml: |
    tags = ["kubernetes"]

    [machine]
    memory = "14 GiB"  # for renderers: keep this 2 GiB below the pods' memory limit

    [cache]
    limit = "20 GB"  # keep this well below the pods' ephemeral-storage
