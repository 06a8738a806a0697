# yaml-language-server: $schema=../../lab.schema.json#/$defs/tinc
over: public
networks:
  cluster:
    port: 655
    detours: true
    keys: on-host
  services:
    port: 656
    detours: true
    keys: on-host
