name: tunnel
platform: debian
debian: 13
management: { network: public }
