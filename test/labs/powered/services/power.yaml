# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/power
switchOn: { pve1: The power button }
