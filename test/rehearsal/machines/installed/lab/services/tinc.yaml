over: public
networks:
  cluster: { port: 655, keys: on-host }
  inner: { port: 656, keys: on-host }
