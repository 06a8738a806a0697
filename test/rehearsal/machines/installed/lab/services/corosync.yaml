cluster: installed
links: [cluster]
token: 8000
device: { host: 198.51.100.1, network: public, tls: 'off', algorithm: lms }
