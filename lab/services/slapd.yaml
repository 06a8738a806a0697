# yaml-language-server: $schema=../../lab.schema.json#/$defs/slapd
# Manage users on the first host. The second is a replica.
hosts: [ldap1, ldap2]
network: services
base: dc=example,dc=lab
verify: true
readers:
  # The bind account of the realm "people" in proxmox.yaml.
  proxmox: proxmox.people.password
  # The bind account of the item "login" in custom.yaml.
  desktops: custom.login.password
