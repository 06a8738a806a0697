# The same with another value for each setting.
services/proxmox.yaml: { certificate: { n1: git }, watch: { importedGuests: [101] } }
services/acme.yaml:
  email: ben@example.com
  directory: https://ca.example.org/directory
  caFile: acme/other.pem
  certificates: { wiki: { names: [wiki.example.org], dns: other } }
  dns:
    zone: { cloudflare: { api: 'https://api.example.org/v4' }, waitSeconds: 90, nameServers: [192.0.2.54] }
    other: { rfc2136: { server: ns.example.org, port: 5354, key: second, algorithm: hmac-sha384 } }
    own: { script: { file: acme/second.sh, secret: false, packages: { jq: /bin/jq } } }
