name: access
platform: debian
management: { network: public, user: alice }
