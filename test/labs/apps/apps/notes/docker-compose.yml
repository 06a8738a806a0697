services:
  notes:
    image: example/notes:${VERSION}
    environment: [DB_PASSWORD]
    volumes: [./config:/config, ./data:/data]
    networks: [proxy]
networks:
  proxy: { external: true }
