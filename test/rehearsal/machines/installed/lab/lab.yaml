name: installed
title: Every service that Debian packages, on nodes that have none of the packages
domain: installed.internal
platform: debian
packages: install
notify: { hook: { webhook: { url: 'http://198.51.100.1/' } } }
management: { network: public }
