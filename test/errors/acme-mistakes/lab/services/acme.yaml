email: admin@example.com
agreeToTerms: false
caFile: acme/root.pem
certificates:
  wiki: { names: [wiki.example.com, wiki.example.lab] }
  copy: { names: [wiki.example.lab, wiki.example.com] }
  all: { names: ['*.example.com'] }
  shop: { names: [shop.example.com], dns: main }
