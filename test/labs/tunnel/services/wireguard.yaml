over: public
networks: { fast: { port: 51820, detours: true } }
