# Restores a backup into the volume of the first pod of kubernetes.yaml. docs/operations/deploy.md has the steps.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-raftmetrics-0, labels: {app: raftmetrics}} # the StatefulSet finds it by its name
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: raftmetrics-restore}
spec:
  restartPolicy: Never
  securityContext: {runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
  # serviceAccountName: raftmetrics # for S3_INSTANCE_CREDENTIALS with a pod's role; create the account first
  containers:
    - name: restore
      image: raftmetrics # as in kubernetes.yaml
      args: [backup, restore, $(BACKUP_DIR), --data-dir, /data, --node-id, raftmetrics-0]
      envFrom: [{secretRef: {name: raftmetrics}}]
      resources: {requests: {cpu: 500m, memory: 2Gi}, limits: {memory: 2Gi}}
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: data, mountPath: /data}, {name: tmp, mountPath: /tmp}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data-raftmetrics-0}}, {name: tmp, emptyDir: {}}]
