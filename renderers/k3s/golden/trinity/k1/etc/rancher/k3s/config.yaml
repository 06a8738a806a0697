# Written by quorate: edit the lab, not this file.
{
  "node-name": "k1",
  "node-ip": "10.8.0.21",
  "token-file": "/etc/rancher/k3s/token",
  "cluster-init": true,
  "agent-token-file": "/etc/rancher/k3s/agent-token",
  "advertise-address": "10.8.0.21",
  "tls-san": [
    "10.8.0.2"
  ],
  "cluster-cidr": "10.42.0.0/16",
  "service-cidr": "10.43.0.0/16",
  "disable": [
    "servicelb"
  ]
}
