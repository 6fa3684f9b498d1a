package kubemock

import (
	"maps"
	"net/netip"
	"strconv"
)

// kinds has the kind and API version of each resource.
var kinds = map[string]struct{ name, version string }{
	"pods": {"Pod", "v1"}, "nodes": {"Node", "v1"}, "services": {"Service", "v1"}, "endpoints": {"Endpoints", "v1"},
	"ingresses": {"Ingress", "networking.k8s.io/v1"}, "endpointslices": {"EndpointSlice", "discovery.k8s.io/v1"},
}

// Object is an object of the API, with the fields that service discovery reads.
type Object struct {
	Namespace, Name string
	Annotations     map[string]string

	resource string
	version  int
	body     fields
	address  netip.AddrPort // of a pod
}

func (o Object) key() string { return o.resource + "/" + o.Namespace + "/" + o.Name }

func (o Object) fields() fields {
	all := fields{"kind": kinds[o.resource].name, "apiVersion": kinds[o.resource].version, "metadata": fields{
		"namespace": o.Namespace, "name": o.Name, "uid": o.key(), "resourceVersion": strconv.Itoa(o.version),
		"labels": fields{"app.kubernetes.io/name": o.Name}, "annotations": o.Annotations,
	}}
	maps.Copy(all, o.body)
	return all
}

// Pod returns a running pod in the namespace default, with one port and the annotation to scrape it.
func Pod(name, node string, address netip.AddrPort) Object {
	ports := []fields{{"name": "https", "containerPort": address.Port(), "protocol": "TCP"}}
	return Object{
		Namespace: "default", Name: name, resource: "pods", address: address,
		Annotations: map[string]string{"prometheus.io/scrape": "true"},
		body: fields{
			"spec": fields{"nodeName": node, "containers": []fields{{"name": "main", "image": "app", "ports": ports}}},
			"status": fields{
				"phase": "Running", "podIP": address.Addr(),
				"conditions": []fields{{"type": "Ready", "status": "True"}},
			},
		},
	}
}

// Node returns a node whose kubelet listens at an address.
func Node(name string, kubelet netip.AddrPort) Object {
	return Object{Name: name, resource: "nodes", body: fields{"status": fields{
		"addresses":       []fields{{"type": "InternalIP", "address": kubelet.Addr()}},
		"daemonEndpoints": fields{"kubeletEndpoint": fields{"Port": kubelet.Port()}},
	}}}
}

// Service returns a service in the namespace default.
func Service(name string) Object {
	return Object{Namespace: "default", Name: name, resource: "services", body: fields{
		"spec": fields{"type": "ClusterIP", "ports": []fields{{"name": "https", "port": 443, "protocol": "TCP"}}},
	}}
}

// Endpoints returns the endpoints of a service.
func Endpoints(service string, pods ...Object) Object {
	var subsets []fields
	for _, pod := range pods {
		reference := fields{"kind": "Pod", "namespace": pod.Namespace, "name": pod.Name}
		subsets = append(subsets, fields{
			"addresses": []fields{{"ip": pod.address.Addr(), "targetRef": reference}},
			"ports":     []fields{{"name": "https", "port": pod.address.Port(), "protocol": "TCP"}},
		})
	}
	return Object{Namespace: "default", Name: service, resource: "endpoints", body: fields{"subsets": subsets}}
}

// EndpointSlice returns a slice with one pod.
func EndpointSlice(name string, pod Object) Object {
	reference := fields{"kind": "Pod", "namespace": pod.Namespace, "name": pod.Name}
	return Object{Namespace: "default", Name: name, resource: "endpointslices", body: fields{
		"addressType": "IPv4",
		"endpoints":   []fields{{"addresses": []netip.Addr{pod.address.Addr()}, "targetRef": reference}},
		"ports":       []fields{{"name": "https", "port": pod.address.Port(), "protocol": "TCP"}},
	}}
}

// Ingress returns an ingress in the namespace default, for a host.
func Ingress(name, host string) Object {
	return Object{Namespace: "default", Name: name, resource: "ingresses", body: fields{
		"spec": fields{"rules": []fields{{"host": host}}},
	}}
}
