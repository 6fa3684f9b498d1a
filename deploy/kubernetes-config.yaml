# What the nodes of kubernetes.yaml scrape. Applying this file restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata: {name: raftmetrics}
data: # the nodes reload it when Kubernetes updates the mounted file
  prometheus.yml: |
    global: {scrape_interval: 30s, keep_dropped_targets: 100}
    scrape_configs:
      - job_name: kubernetes-pods # those with the annotation prometheus.io/scrape: "true"
        honor_labels: true # kube-state-metrics and others name the namespace and pod that a series is about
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
