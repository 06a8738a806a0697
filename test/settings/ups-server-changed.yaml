# The same with another value for each setting.
services/ups.yaml: { server: { address: 192.0.2.8, port: 3495, name: rack, user: monuser }, shutdownAfter: 90s }
