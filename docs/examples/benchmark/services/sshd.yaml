# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/sshd
hosts: [all]
listen: [public, services]
