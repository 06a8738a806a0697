over: storage
networks:
  replication:
    port: 655
