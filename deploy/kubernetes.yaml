# Three nodes in Kubernetes, each with a replica of every shard. docs/operations.md says how to begin, grow and shrink.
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
rules: # for every role of kubernetes_sd_configs; the jobs below need only pods, nodes and nodes/metrics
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
apiVersion: v1
kind: ConfigMap
metadata: {name: raftmetrics}
data: # the nodes reload it when Kubernetes updates the mounted file
  prometheus.yml: |
    global: {scrape_interval: 30s, keep_dropped_targets: 100}
    scrape_configs:
      - job_name: kubernetes-pods # those with the annotation prometheus.io/scrape: "true"
        kubernetes_sd_configs:
          - role: pod
        relabel_configs:
          - {source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_scrape], regex: "true", action: keep}
          - {source_labels: [__meta_kubernetes_pod_phase], regex: Running, action: keep}
          - {source_labels: [__meta_kubernetes_pod_container_init], regex: "true", action: drop}
          - {source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_scheme], regex: (http|https), target_label: __scheme__}
          - {source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_path], regex: (.+), target_label: __metrics_path__}
          - source_labels: [__meta_kubernetes_pod_ip, __meta_kubernetes_pod_annotation_prometheus_io_port]
            regex: ([0-9.]+);(\d+)
            replacement: $1:$2
            target_label: __address__
          - source_labels: [__meta_kubernetes_pod_ip, __meta_kubernetes_pod_annotation_prometheus_io_port]
            regex: (.*:.*);(\d+) # IPv6
            replacement: "[$1]:$2"
            target_label: __address__
          - {regex: __meta_kubernetes_pod_label_(.+), action: labelmap}
          - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
          - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
          - {source_labels: [__meta_kubernetes_pod_node_name], target_label: node}
      - job_name: kubernetes-nodes
        scheme: https
        tls_config: &kubelet
          ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
          # insecure_skip_verify: true # if the kubelets' certificates are self-signed
        authorization: &token {credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token}
        kubernetes_sd_configs: &nodes
          - role: node
        relabel_configs: &node [{source_labels: [__meta_kubernetes_node_name], target_label: node}]
      - job_name: kubernetes-cadvisor
        scheme: https
        metrics_path: /metrics/cadvisor
        tls_config: *kubelet
        authorization: *token
        kubernetes_sd_configs: *nodes
        relabel_configs: *node
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: raftmetrics}
spec:
  serviceName: raftmetrics-nodes
  replicas: 3
  podManagementPolicy: Parallel # for the same reason as publishNotReadyAddresses
  selector: {matchLabels: {app: raftmetrics}}
  template:
    metadata: {labels: {app: raftmetrics}}
    spec:
      serviceAccountName: raftmetrics
      terminationGracePeriodSeconds: 60
      securityContext: {runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      affinity: # on different machines, where there are enough
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: raftmetrics}}}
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
          ports: [{name: http, containerPort: 8080}]
          startupProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 5, failureThreshold: 60}
          livenessProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 5, timeoutSeconds: 5}
          resources: {requests: {cpu: 500m, memory: 2Gi}, limits: {memory: 2Gi}} # the node fits itself into its limit
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: data, mountPath: /data}, {name: tmp, mountPath: /tmp}, {name: config, mountPath: /etc/raftmetrics, readOnly: true}]
      volumes: [{name: tmp, emptyDir: {}}, {name: config, configMap: {name: raftmetrics}}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
