# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/sysctl
# The nodes route the guests' traffic to the internet.
forwarding: [nodes]
