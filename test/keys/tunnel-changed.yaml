# The same with another value for each setting.
services/wireguard.yaml: { over: rack, networks: { fast: { port: 51920 } } }
