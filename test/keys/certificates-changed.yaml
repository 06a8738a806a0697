# The same with another value for each setting.
services/acme.yaml:
  email: ben@example.com
  directory: https://ca.example.org/directory
  caFile: acme/other.pem
  certificates: { wiki: { names: [wiki.example.org], dns: other } }
  dns: { third: {} }
