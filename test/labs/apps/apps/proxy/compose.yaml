services:
  proxy:
    image: example/proxy:2.1
    ports: ['80:80']
    configs: [routes]
configs:
  routes:
    content: / notes:3000
networks:
  default: { name: proxy }
