# The same with another value for each setting, but for those to which the schema knows one.
services/corosync.yaml: { device: { host: 192.0.2.54, network: rack, ssh: { user: admin, port: 2222 } } }
lab.yaml: { acceptWarnings: [{ rule: no-effect, subject: n1, reason: It documents the plan. }] }
