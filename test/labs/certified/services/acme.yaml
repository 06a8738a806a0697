# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/acme
email: admin@example.com
agreeToTerms: true
directory: https://ca.example.com/acme/directory
certificates:
  wiki: { names: [wiki.example.com, www.example.com] }
