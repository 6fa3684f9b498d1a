# Three nodes in Kubernetes, each with a replica of every shard. docs/operations/deploy.md has the steps.
# The scrape jobs are in kubernetes-config.yaml; its pod job has honor_labels, so it trusts the labels of annotated pods.
apiVersion: v1
kind: Service
metadata: {name: raftmetrics}
spec: # for clients: any node serves any request
  selector: {app: raftmetrics}
  ports: [{name: http, port: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: raftmetrics-nodes}
spec: # gives each node a name for the others
  clusterIP: None
  publishNotReadyAddresses: true # nodes are ready only once they have found each other
  selector: {app: raftmetrics}
  ports: [{name: http, port: 8080}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: raftmetrics}
spec: # a drain evicts a node only while all others are running
  maxUnavailable: 1
  selector: {matchLabels: {app: raftmetrics}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: raftmetrics}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: raftmetrics}
rules: # for every role of kubernetes_sd_configs; the supplied jobs need only pods, nodes and nodes/metrics
  - {apiGroups: [""], resources: [pods, nodes, services, endpoints], verbs: [list, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [ingresses], verbs: [list, watch]}
  - {apiGroups: [""], resources: [nodes/metrics], verbs: [get]} # the kubelets' metrics
  - {nonResourceURLs: [/metrics], verbs: [get]} # the API server's
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: raftmetrics}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: raftmetrics}
subjects: [{kind: ServiceAccount, name: raftmetrics, namespace: default}] # the namespace that you apply this file to
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: raftmetrics}
spec:
  serviceName: raftmetrics-nodes
  # Scale by editing this number. Applying a lower one stops pods at once, so first remove their nodes from the cluster.
  replicas: 3
  podManagementPolicy: Parallel # for the same reason as publishNotReadyAddresses
  # A rollout can stop a pod while another is down. Unless the cluster is HEALTHY, set OnDelete before you edit the template.
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {app: raftmetrics}}
  template:
    metadata: {labels: {app: raftmetrics}}
    spec:
      serviceAccountName: raftmetrics
      terminationGracePeriodSeconds: 70 # for preStop, and a shutdown of up to 55 seconds
      securityContext: {runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints: # A drained machine still counts, so its pod waits for it instead of joining another.
        - topologyKey: kubernetes.io/hostname
          labelSelector: {matchLabels: {app: raftmetrics}}
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule # For a trial with fewer than three workers, set ScheduleAnyway.
          # minDomains: 3 # It also waits if that machine is deleted. Needs three machines, and Kubernetes 1.28.
      containers:
        - name: raftmetrics
          image: raftmetrics # `make image` builds it; put your registry's name here
          envFrom: [{secretRef: {name: raftmetrics}}] # AUTH_TOKEN and CLUSTER_SECRET
          env:
            - {name: NODE_ID, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NODE_ROLE, value: control}
            - {name: ADVERTISE_ADDR, value: "$(NODE_ID).raftmetrics-nodes:8080"}
            - {name: CONTROL_HOSTS, value: "raftmetrics-0.raftmetrics-nodes:8080,raftmetrics-1.raftmetrics-nodes:8080,raftmetrics-2.raftmetrics-nodes:8080"}
            - {name: PROMETHEUS_CONFIG, value: /etc/raftmetrics/prometheus.yml}
            - {name: RETENTION_SIZE, value: 10GiB} # half of the volume; a restart applies only a higher value
          ports: [{name: http, containerPort: 8080}]
          lifecycle: {preStop: {exec: {command: [sleep, "5"]}}} # until services and ingresses have dropped the pod
          startupProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 5, failureThreshold: 60}
          livenessProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 5, timeoutSeconds: 5}
          resources: {requests: {cpu: 500m, memory: 2Gi}, limits: {memory: 2Gi}} # the node fits itself into its limit
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: data, mountPath: /data}, {name: tmp, mountPath: /tmp}, {name: config, mountPath: /etc/raftmetrics, readOnly: true}]
      volumes: [{name: tmp, emptyDir: {}}, {name: config, configMap: {name: raftmetrics}}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}} # six days of 200,000 series
