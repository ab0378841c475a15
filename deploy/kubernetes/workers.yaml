# Workers that render until the farm is idle. docs/kubernetes.md shows how to create the Secret.
# This is a Job, because a Deployment would restart every worker that exits.
apiVersion: batch/v1
kind: Job
metadata:
  generateName: mesh-workers-
  labels:
    app.kubernetes.io/name: mesh-worker
spec:
  parallelism: 4
  backoffLimit: 6
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mesh-worker
    spec:
      restartPolicy: Never
      # A worker that is stopped first copies its finished frames to other nodes.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      nodeSelector:
        kubernetes.io/os: linux
        kubernetes.io/arch: amd64
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: worker
          image: registry.example/render-mesh:latest
          args:
            - --at=$(FARM_ADDRESS)
            - --code-file=/run/secrets/mesh/invite
            - --health=0.0.0.0:7480
            - --exit-when-idle=10m
            - --no-discovery
          env:
            - name: FARM_ADDRESS
              valueFrom:
                secretKeyRef: { name: mesh-farm, key: address }
          ports:
            - { name: health, containerPort: 7480 }
          # The port opens once the worker has joined, which it tries for as long as its idle time.
          startupProbe:
            httpGet: { path: /healthz, port: health }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 132
          livenessProbe:
            httpGet: { path: /healthz, port: health }
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: health }
            periodSeconds: 20
            timeoutSeconds: 10
          # The worker takes its threads from the limits. If you change the memory, change it in settings.yaml too.
          resources:
            requests: { cpu: "8", memory: 16Gi, ephemeral-storage: 50Gi }
            limits: { cpu: "8", memory: 16Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: scratch, mountPath: /tmp }
            - { name: invite, mountPath: /run/secrets/mesh, readOnly: true }
            - { name: settings, mountPath: /home/mesh/.config/mesh, readOnly: true }
      volumes:
        - name: scratch
          emptyDir: {}
        - name: invite
          secret:
            secretName: mesh-farm
            defaultMode: 0440
        - name: settings
          configMap:
            name: mesh-settings
