# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/resolver
hosts: [all]
# The last server is the provider's, so DNS works while no guest is running.
servers: [10.0.1.53, 10.0.1.54, 198.51.100.53]
