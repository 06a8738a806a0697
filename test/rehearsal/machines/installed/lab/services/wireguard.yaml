over: public
networks: { fast: { port: 51830, detours: true } }
peers:
  laptop: { publicKey: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE=, reach: [{ to: [nodes], tcp: [22] }] }
